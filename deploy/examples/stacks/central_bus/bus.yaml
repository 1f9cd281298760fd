# One central bus, on which all teams publish and subscribe. Deploy it in the owner's account, before team.yaml.
AWSTemplateFormatVersion: 2010-09-09
Parameters:
  Teams: {Type: CommaDelimitedList, Description: The accounts of the teams}
Resources:
  Bus:
    Type: AWS::Events::EventBus
    Properties:
      Name: central
  MayPublish:
    Type: AWS::Events::EventBusPolicy
    Properties:
      EventBusName: !Ref Bus
      StatementId: publish
      Statement:
        Effect: Allow
        Principal: {AWS: !Ref Teams}
        Action: events:PutEvents
        Resource: !GetAtt Bus.Arn
  MaySubscribe:
    Type: AWS::Events::EventBusPolicy
    Properties:
      EventBusName: !Ref Bus
      StatementId: subscribe
      Statement:
        Effect: Allow
        Principal: {AWS: !Ref Teams}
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
