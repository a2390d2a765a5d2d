Description: Two cameras whose video is kept for a day.

Resources:
  Door:
    Type: AWS::KinesisVideo::Stream
    Properties: {Name: door, DataRetentionInHours: 24}
  Yard:
    Type: AWS::KinesisVideo::Stream
    Properties: {Name: yard, DataRetentionInHours: 24}
