# Brings events of another team to this team's bus. Deploy it once for each publisher, after both teams have deployed bus.yaml.
AWSTemplateFormatVersion: 2010-09-09
Parameters:
  Publisher: {Type: String, AllowedPattern: '[0-9]{12}', Description: The account of the other team}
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
                aws:SourceArn: !Sub arn:${AWS::Partition}:events:${AWS::Region}:${Publisher}:rule/team/${AWS::AccountId}-${AWS::StackName}
      Policies:
        - PolicyName: put
          PolicyDocument:
            Version: 2012-10-17
            Statement:
              - Effect: Allow
                Action: events:PutEvents
                Resource: !ImportValue team-bus
  Subscription:
    Type: AWS::Events::Rule
    Properties:
      Name: !Sub ${AWS::AccountId}-${AWS::StackName}
      EventBusName: !Sub arn:${AWS::Partition}:events:${AWS::Region}:${Publisher}:event-bus/team
      EventPattern:
        # Without this, two teams that subscribe to each other could send an event back.
        account: [!Ref Publisher]
        detail-type: !Ref DetailTypes
      Targets:
        - Id: subscriber
          Arn: !ImportValue team-bus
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
