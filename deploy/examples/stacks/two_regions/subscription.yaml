# Brings the events of one region to the inbox. Deploy it in the subscriber's account, in both regions, after the other templates.
AWSTemplateFormatVersion: 2010-09-09
Parameters:
  Publisher: {Type: String, AllowedPattern: '[0-9]{12}', Description: The account of the regional buses}
  InboxRegion: {Type: String, Description: The region of inbox.yaml}
  DetailTypes: {Type: CommaDelimitedList, Default: placed, Description: The events to subscribe to}
Resources:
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
                aws:SourceArn: !Sub arn:${AWS::Partition}:events:${AWS::Region}:${Publisher}:rule/regional/${AWS::AccountId}-${AWS::StackName}
      Policies:
        - PolicyName: put
          PolicyDocument:
            Version: 2012-10-17
            Statement:
              - Effect: Allow
                Action: events:PutEvents
                Resource: !Sub arn:${AWS::Partition}:events:${InboxRegion}:${AWS::AccountId}:event-bus/inbox
  Subscription:
    Type: AWS::Events::Rule
    Properties:
      Name: !Sub ${AWS::AccountId}-${AWS::StackName}
      EventBusName: !Sub arn:${AWS::Partition}:events:${AWS::Region}:${Publisher}:event-bus/regional
      EventPattern:
        detail-type: !Ref DetailTypes
      Targets:
        - Id: subscriber
          Arn: !Sub arn:${AWS::Partition}:events:${InboxRegion}:${AWS::AccountId}:event-bus/inbox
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
  DeadLettersUrl:
    Value: !Ref DeadLetters
