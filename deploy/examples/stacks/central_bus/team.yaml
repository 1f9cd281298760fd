# A team subscribes to the central bus, and queues the events. Deploy it in the account of each team.
AWSTemplateFormatVersion: 2010-09-09
Parameters:
  Owner: {Type: String, AllowedPattern: '[0-9]{12}', Description: The account of the central bus}
  DetailTypes: {Type: CommaDelimitedList, Default: placed, Description: The events to subscribe to}
Resources:
  Inbox:
    Type: AWS::Events::EventBus
    Properties:
      Name: !Sub ${AWS::StackName}-inbox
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
  Role:
    Type: AWS::IAM::Role
    Properties:
      AssumeRolePolicyDocument:
        Version: 2012-10-17
        Statement:
          - Effect: Allow
            Principal: {Service: events.amazonaws.com}
            Action: sts:AssumeRole
            Condition:
              ArnEquals:
                # The rule refers to this role, so its ARN is spelled out.
                aws:SourceArn: !Sub arn:${AWS::Partition}:events:${AWS::Region}:${Owner}:rule/central/${AWS::AccountId}-${AWS::StackName}
      Policies:
        - PolicyName: put
          PolicyDocument:
            Version: 2012-10-17
            Statement:
              - Effect: Allow
                Action: events:PutEvents
                Resource: !GetAtt Inbox.Arn
  Subscription:
    Type: AWS::Events::Rule
    Properties:
      Name: !Sub ${AWS::AccountId}-${AWS::StackName}
      EventBusName: !Sub arn:${AWS::Partition}:events:${AWS::Region}:${Owner}:event-bus/central
      EventPattern:
        detail-type: !Ref DetailTypes
      Targets:
        - Id: subscriber
          Arn: !GetAtt Inbox.Arn
          RoleArn: !GetAtt Role.Arn
          DeadLetterConfig: {Arn: !GetAtt DeadLetters.Arn}
  DeadLetters:
    Type: AWS::SQS::Queue
    Properties:
      MessageRetentionPeriod: 1209600
  DeadLettersPolicy:
    Type: AWS::SQS::QueuePolicy
    Properties:
      Queues: [!Ref DeadLetters]
      PolicyDocument:
        Version: 2012-10-17
        Statement:
          - Sid: rule
            Effect: Allow
            Principal: {Service: events.amazonaws.com}
            Action: sqs:SendMessage
            Resource: !GetAtt DeadLetters.Arn
            Condition:
              ArnEquals:
                aws:SourceArn: !GetAtt Subscription.Arn
Outputs:
  QueueUrl:
    Value: !Ref Queue
  DeadLettersUrl:
    Value: !Ref DeadLetters
