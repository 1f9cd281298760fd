# Queues the events of both regions. Deploy it in the subscriber's account, in the region of its consumers.
AWSTemplateFormatVersion: 2010-09-09
Resources:
  Inbox:
    Type: AWS::Events::EventBus
    Properties:
      Name: inbox
  Queue:
    Type: AWS::SQS::Queue
  ToQueue:
    Type: AWS::Events::Rule
    Properties:
      EventBusName: !Ref Inbox
      EventPattern:
        source: [{exists: true}]
      Targets:
        - {Id: queue, Arn: !GetAtt Queue.Arn}
  QueuePolicy:
    Type: AWS::SQS::QueuePolicy
    Properties:
      Queues: [!Ref Queue]
      PolicyDocument:
        Version: 2012-10-17
        Statement:
          - Sid: rule
            Effect: Allow
            Principal: {Service: events.amazonaws.com}
            Action: sqs:SendMessage
            Resource: !GetAtt Queue.Arn
            Condition:
              ArnEquals:
                aws:SourceArn: !GetAtt ToQueue.Arn
Outputs:
  QueueUrl:
    Value: !Ref Queue
