# A shop sends its orders to the bus of a warehouse, which queues them. Deploy it in both accounts, the warehouse's first.
AWSTemplateFormatVersion: 2010-09-09
Parameters:
  Shop: {Type: String, Default: 111122223333}
  Warehouse: {Type: String, Default: 444455556666}
  Source: {Type: String, Default: shop}
  QueueName: {Type: String, Default: orders}
Conditions:
  IsShop: !Equals [!Ref AWS::AccountId, !Ref Shop]
  IsWarehouse: !Equals [!Ref AWS::AccountId, !Ref Warehouse]
Resources:
  Sender:
    Type: AWS::IAM::Role
    Condition: IsShop
    Properties:
      AssumeRolePolicyDocument:
        Version: 2012-10-17
        Statement:
          - {Effect: Allow, Action: sts:AssumeRole, Principal: &events {Service: events.amazonaws.com}}
      Policies:
        - PolicyName: send
          PolicyDocument:
            Version: 2012-10-17
            Statement:
              - Effect: Allow
                Action: events:PutEvents
                Resource: &bus !Sub arn:${AWS::Partition}:events:${AWS::Region}:${Warehouse}:event-bus/orders
  Forward:
    Type: AWS::Events::Rule
    Condition: IsShop
    Properties:
      EventPattern: &orders
        source: [!Ref Source]
      Targets:
        - {Id: warehouse, Arn: *bus, RoleArn: !GetAtt Sender.Arn}
  Bus:
    Type: AWS::Events::EventBus
    Condition: IsWarehouse
    Properties:
      Name: orders
  BusPolicy:
    Type: AWS::Events::EventBusPolicy
    Condition: IsWarehouse
    Properties:
      EventBusName: !Ref Bus
      StatementId: shop
      Statement:
        Effect: Allow
        Principal:
          AWS: !Sub arn:${AWS::Partition}:iam::${Shop}:root
        Action: events:PutEvents
        Resource: !GetAtt Bus.Arn
  Queue:
    Type: AWS::SQS::Queue
    Condition: IsWarehouse
    Properties:
      QueueName: !Ref QueueName
  Receive:
    Type: AWS::Events::Rule
    Condition: IsWarehouse
    Properties:
      EventBusName: !Ref Bus
      EventPattern:
        <<: *orders
        account: [!Ref Shop]
      Targets:
        - {Id: queue, Arn: !GetAtt Queue.Arn}
  QueuePolicy:
    Type: AWS::SQS::QueuePolicy
    Condition: IsWarehouse
    Properties:
      Queues: [!Ref Queue]
      PolicyDocument:
        Version: 2012-10-17
        Statement:
          - Effect: Allow
            Principal: *events
            Action: sqs:SendMessage
            Resource: !GetAtt Queue.Arn
            Condition:
              ArnEquals: {aws:SourceArn: !GetAtt Receive.Arn}
Outputs:
  QueueUrl:
    Condition: IsWarehouse
    Value: !Ref Queue
