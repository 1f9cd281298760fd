# A team's bus, on which only the team publishes. Events of other teams go to a queue. Deploy it in the account of each team.
AWSTemplateFormatVersion: 2010-09-09
Parameters:
  Subscribers: {Type: CommaDelimitedList, Description: The accounts of the other teams}
Resources:
  Bus:
    Type: AWS::Events::EventBus
    Properties:
      Name: team
  MaySubscribe:
    Type: AWS::Events::EventBusPolicy
    Properties:
      EventBusName: !Ref Bus
      StatementId: subscribe
      Statement:
        Effect: Allow
        Principal: {AWS: !Ref Subscribers}
        Action:
          - events:PutRule
          - events:DescribeRule
          - events:EnableRule
          - events:DisableRule
          - events:DeleteRule
          - events:PutTargets
          - events:RemoveTargets
        Resource: !Sub arn:${AWS::Partition}:events:${AWS::Region}:${AWS::AccountId}:rule/${Bus}/*
        Condition:
          StringEqualsIfExists: {events:creatorAccount: "${aws:PrincipalAccount}"}
  Queue:
    Type: AWS::SQS::Queue
  ToQueue:
    Type: AWS::Events::Rule
    Properties:
      EventBusName: !Ref Bus
      EventPattern:
        account: [{anything-but: !Ref AWS::AccountId}]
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
  BusArn:
    Value: !GetAtt Bus.Arn
    Export: {Name: team-bus}
