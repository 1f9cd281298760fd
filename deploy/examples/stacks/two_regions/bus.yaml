# The publisher's bus in one region. Deploy it in the publisher's account, in both regions.
AWSTemplateFormatVersion: 2010-09-09
Parameters:
  Subscribers: {Type: CommaDelimitedList, Description: The accounts that may subscribe}
Resources:
  Bus:
    Type: AWS::Events::EventBus
    Properties:
      Name: regional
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
