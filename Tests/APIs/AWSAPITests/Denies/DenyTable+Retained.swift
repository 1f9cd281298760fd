import EventModel

extension DenyTable {
    private static let filter = #"'FilterConfiguration':{'Filters':[{'Scope':'DATA','Pattern':'{\'a\':[1]}'}]}"#
    static let policy = #"'PolicyDocument':'{\'Statement\':[]}'"#
    static let raw = "'Data':'AAAA','SystemMetadata':{'ContentType':'application/octet-stream'}"
    private static let unowned =
        "ListEventBuses ListSubscribers ListEventSources CreateEventSource DescribeEventSource UpdateEventSource "
        + "DeleteEventSource RotateWebhookCredentials"

    static func retainedRows(_ scene: DenyScene) -> [DenyRow] {
        func made(_ operation: String, _ fields: String, _ field: String) -> DenyRow.Resource {
            let arn = scene.root("eventbridgev2:\(operation)", fields + ",'Tags':{'env':'prod'}")[field]?.string ?? ""
            return DenyRow.Resource(arn: arn, spellings: scene.spellings(arn), isTagged: true)
        }
        let bus = made("CreateEventBus", "'Name':'log'", "EventBusArn")
        let target = "'InvokeConfiguration':{'TargetArn':'\(scene.arn("sqs", "dead"))','RoleArn':'\(scene.role)'}"
        let creation = "'Name':'s','EventBusArn':'\(bus.arn)',\(target),'State':'STOPPED'"
        let subscriber = made("CreateSubscriber", creation, "SubscriberArn")
        let role = DenyRow.Resource(arn: scene.role, spellings: scene.spellings(scene.role, anyPartition: true))
        let (newBus, newSubscriber) = (scene.arn("events", "event-busv2/log/*"), scene.arn("events", "subscriber/s/*"))
        let (named, tags) = ("'SubscriberArn':'\(subscriber.arn)'", "'Tags':{'k':'v'}")
        let table: [[DenyRow]] = [
            retainedInspection(scene, bus: bus, subscriber: subscriber),
            retained(unowned, .init(arn: "*"), ""),
            retained("CreateEventBus", .init(arn: newBus), "'Name':'log'"),
            retained("CreateEventBus", .init(arn: newBus), "'Name':'log',\(tags)", action: "events:TagResource"),
            retained("DescribeEventBus UpdateEventBus ListSubscribers", bus, "'EventBusArn':'@'"),
            retained("PutEvents", bus, "'EventBusArn':'@','Entries':[{\(DenyScene.event)}]"),
            retained("PutRawEvents", bus, "'EventBusArn':'@','Entries':[{\(raw)}]"),
            retained(
                "PutResourcePolicy GetResourcePolicy ListResourcePolicies DeleteResourcePolicy",
                bus,
                "'ResourceArn':'@',\(policy)"
            ),
            [bus, subscriber].flatMap {
                retained(
                    "TagResource UntagResource ListTagsForResource",
                    $0,
                    "'ResourceArn':'@',\(tags),'TagKeys':['k']"
                )
            },
            retained("CreateSubscriber", .init(arn: newSubscriber), creation),
            retained(
                "CreateSubscriber",
                .init(arn: newSubscriber),
                "\(creation),\(tags)",
                action: "events:TagResource"
            ),
            retained("CreateSubscriber", bus, creation.replacing(bus.arn, with: "@")),
            retained(
                "CreateSubscriber UpdateSubscriber",
                role,
                "\(named),\(creation.replacing(scene.role, with: "@"))",
                action: "iam:PassRole"
            ),
            retained("UpdateSubscriber", .init(arn: scene.role), "\(named),'State':'RUNNING'", action: "iam:PassRole"),
            retained("UpdateSubscriber", .init(arn: bus.arn, isTagged: true), "\(named),\(filter)"),
            retained(
                "RevokeResource",
                .init(arn: bus.arn, spellings: subscriber.spellings, isTagged: true),
                "'Arn':'@'"
            ),
            retained("DescribeSubscriber UpdateSubscriber DeleteSubscriber", subscriber, "'SubscriberArn':'@'"),
            retained("DeleteEventBus", bus, "'EventBusArn':'@'"),
        ]
        return Array(table.joined())
    }

    private static func retained(_ names: String, _ resource: DenyRow.Resource, _ fields: String, action: String? = nil)
        -> [DenyRow]
    {
        names.split(separator: " ").map {
            DenyRow(
                operation: "eventbridgev2:\($0)",
                action: action ?? "events:\($0)",
                resource: resource,
                fields: fields
            )
        }
    }

    private static func retainedInspection(_ scene: DenyScene, bus: DenyRow.Resource, subscriber: DenyRow.Resource)
        -> [DenyRow]
    {
        let busByName = DenyRow.Resource(arn: bus.arn, spellings: ["log", bus.arn], isTagged: true)
        let byName = DenyRow.Resource(arn: subscriber.arn, spellings: ["s", subscriber.arn], isTagged: true)
        let rewind = "'subscriber':'s','to':'start'"
        let table: [[DenyRow]] = [
            retainedViews("GetRetainedBus", busByName, "'bus':'@'", "@ events:DescribeEventBus"),
            retainedViews("ListBusSubscribers", busByName, "'bus':'@'", "@ events:ListSubscribers"),
            retainedViews("TailRetainedBus", busByName, "'bus':'@'", "busbar:TailEvents"),
            retainedViews("ListCatalog", .init(arn: "*"), "", "@"),
            [bus.arn, scene.arn("events", "event-bus/b")].flatMap { arn in
                let sample = PipeScene.quoted("{'source':'s','detail-type':'t','detail':{}}")
                let resource = DenyRow.Resource(arn: arn, spellings: [arn], isTagged: true)
                return retainedViews("DescribeCatalog", resource, "'bus':'@'", "@ busbar:TailEvents")
                    + retainedViews("TestEvents", resource, "'bus':'@','events':[\(sample)]", "@")
            },
            retainedViews("GetSubscriberStatus", byName, "'subscriber':'@'", "@ events:DescribeSubscriber"),
            retainedViews(
                "ExplainSubscriber",
                byName,
                "'subscriber':'@'",
                "busbar:ExplainEvent events:DescribeSubscriber"
            ),
            retainedViews("RetrySubscriber", byName, "'subscriber':'@'", "@"),
            retainedViews("RewindSubscriber", byName, "'subscriber':'@','to':'start'", "@ events:UpdateSubscriber"),
            retainedViews("RewindSubscriber", .init(arn: bus.arn, isTagged: true), rewind, "events:UpdateSubscriber"),
            retainedViews("RewindSubscriber", .init(arn: scene.role), rewind, "iam:PassRole"),
        ]
        return Array(table.joined())
    }

    private static func retainedViews(
        _ names: String,
        _ resource: DenyRow.Resource,
        _ fields: String,
        _ actions: String
    ) -> [DenyRow] {
        names.split(separator: " ").flatMap { name in
            actions.replacing("@", with: "busbar:\(name)").split(separator: " ").map {
                DenyRow(operation: "inspect:\(name)", action: String($0), resource: resource, fields: fields)
            }
        }
    }
}
