# Takes orders from AWS IoT Core. The certificate's policy has to let the clients braid-* connect.
name: from-aws
type: aws-iot-core-source
servers: abc123-ats.iot.eu-west-1.amazonaws.com:8883
tls: {certificate: /etc/braid/site.pem, key: /etc/braid/site.key}
topics: ["orders/#"]
session_expiry: 1h
to: {topic: orders}
