tern_library(tern_mqtt
  SOURCES
    control_characters.cc
    decode_ack.cc
    decode_connect.cc
    decode_control.cc
    decode_publish.cc
    decode_subscribe.cc
    encoder.cc
    filter_overlap.cc
    frame.cc
    frame_builder.cc
    message.cc
    property_reader.cc
    protocol.cc
    topic.cc
    utf8.cc
  DEPS tern_base)
