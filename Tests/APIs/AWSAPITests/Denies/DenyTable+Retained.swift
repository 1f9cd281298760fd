import EventModel

extension DenyTable {
    static func retainedRows(_ scene: DenyScene) -> [DenyRow] {
        func rows(_ names: String, _ resource: DenyRow.Resource, _ fields: String, action: String? = nil) -> [DenyRow] {
            names.split(separator: " ").map {
                DenyRow(
                    operation: "eventbridgev2:\($0)",
                    action: action ?? "events:\($0)",
                    resource: resource,
                    fields: fields
                )
            }
        }
        func made(_ operation: String, _ fields: String, _ field: String) -> DenyRow.Resource {
            let arn = scene.root("eventbridgev2:\(operation)", fields + ",'Tags':{'env':'prod'}")[field]?.string ?? ""
            return DenyRow.Resource(arn: arn, spellings: scene.spellings(arn), isTagged: true)
        }
        func views(_ names: String, _ resource: DenyRow.Resource, _ fields: String, _ actions: String) -> [DenyRow] {
            names.split(separator: " ").flatMap { name in
                actions.replacing("@", with: "busbar:\(name)").split(separator: " ").map {
                    DenyRow(operation: "inspect:\(name)", action: String($0), resource: resource, fields: fields)
                }
            }
        }
        let bus = made("CreateEventBus", "'Name':'log'", "EventBusArn")
        let target = "'InvokeConfiguration':{'TargetArn':'\(scene.arn("sqs", "dead"))','RoleArn':'\(scene.role)'}"
        let creation = "'Name':'s','EventBusArn':'\(bus.arn)',\(target),'State':'STOPPED'"
        let subscriber = made("CreateSubscriber", creation, "SubscriberArn")
        let role = DenyRow.Resource(arn: scene.role, spellings: scene.spellings(scene.role, anyPartition: true))
        let (newBus, newSubscriber) = (scene.arn("events", "event-busv2/log/*"), scene.arn("events", "subscriber/s/*"))
        let (named, tags) = ("'SubscriberArn':'\(subscriber.arn)'", "'Tags':{'k':'v'}")
        let filter = #"'FilterConfiguration':{'Filters':[{'Scope':'DATA','Pattern':'{\'a\':[1]}'}]}"#
        let policy = #"'PolicyDocument':'{\'Statement\':[]}'"#
        let raw = "'Data':'AAAA','SystemMetadata':{'ContentType':'application/octet-stream'}"
        let unowned =
            "ListEventBuses ListSubscribers ListEventSources CreateEventSource DescribeEventSource UpdateEventSource "
            + "DeleteEventSource RotateWebhookCredentials"
        let busByName = DenyRow.Resource(arn: bus.arn, spellings: ["log", bus.arn], isTagged: true)
        let byName = DenyRow.Resource(arn: subscriber.arn, spellings: ["s", subscriber.arn], isTagged: true)
        let rewind = "'subscriber':'s','to':'start'"
        let table: [[DenyRow]] = [
            views("GetRetainedBus", busByName, "'bus':'@'", "@ events:DescribeEventBus"),
            views("ListBusSubscribers", busByName, "'bus':'@'", "@ events:ListSubscribers"),
            views("TailRetainedBus", busByName, "'bus':'@'", "busbar:TailEvents"),
            views("GetSubscriberStatus", byName, "'subscriber':'@'", "@ events:DescribeSubscriber"),
            views("RewindSubscriber", byName, "'subscriber':'@','to':'start'", "@ events:UpdateSubscriber"),
            views("RewindSubscriber", .init(arn: bus.arn, isTagged: true), rewind, "events:UpdateSubscriber"),
            views("RewindSubscriber", .init(arn: scene.role), rewind, "iam:PassRole"),
            rows(unowned, .init(arn: "*"), ""),
            rows("CreateEventBus", .init(arn: newBus), "'Name':'log'"),
            rows("CreateEventBus", .init(arn: newBus), "'Name':'log',\(tags)", action: "events:TagResource"),
            rows("DescribeEventBus UpdateEventBus ListSubscribers", bus, "'EventBusArn':'@'"),
            rows("PutEvents", bus, "'EventBusArn':'@','Entries':[{\(DenyScene.event)}]"),
            rows("PutRawEvents", bus, "'EventBusArn':'@','Entries':[{\(raw)}]"),
            rows(
                "PutResourcePolicy GetResourcePolicy ListResourcePolicies DeleteResourcePolicy",
                bus,
                "'ResourceArn':'@',\(policy)"
            ),
            [bus, subscriber].flatMap {
                rows("TagResource UntagResource ListTagsForResource", $0, "'ResourceArn':'@',\(tags),'TagKeys':['k']")
            },
            rows("CreateSubscriber", .init(arn: newSubscriber), creation),
            rows("CreateSubscriber", .init(arn: newSubscriber), "\(creation),\(tags)", action: "events:TagResource"),
            rows("CreateSubscriber", bus, creation.replacing(bus.arn, with: "@")),
            rows(
                "CreateSubscriber UpdateSubscriber",
                role,
                "\(named),\(creation.replacing(scene.role, with: "@"))",
                action: "iam:PassRole"
            ),
            rows("UpdateSubscriber", .init(arn: scene.role), "\(named),'State':'RUNNING'", action: "iam:PassRole"),
            rows("UpdateSubscriber", .init(arn: bus.arn, isTagged: true), "\(named),\(filter)"),
            rows("RevokeResource", .init(arn: bus.arn, spellings: subscriber.spellings, isTagged: true), "'Arn':'@'"),
            rows("DescribeSubscriber UpdateSubscriber DeleteSubscriber", subscriber, "'SubscriberArn':'@'"),
            rows("DeleteEventBus", bus, "'EventBusArn':'@'"),
        ]
        return Array(table.joined())
    }
}
