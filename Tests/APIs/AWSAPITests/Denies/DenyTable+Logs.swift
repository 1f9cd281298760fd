import EventModel

extension DenyTable {
    static func logRows(_ scene: DenyScene) -> [DenyRow] {
        let (tags, bus) = ("'tags':{'env':'prod'}", scene.arn("events", "event-bus/b"))
        let arn = { (resource: String) in scene.arn("logs", resource) }
        let source = "'name':'s','resourceArn':'\(bus)','logType':'INFO_LOGS',\(tags)"
        let destination = { (group: String) in
            "'name':'d','deliveryDestinationConfiguration':{'destinationResourceArn':'\(group)'},\(tags)"
        }
        let delivery = "'deliverySourceName':'s','deliveryDestinationArn':'\(arn("delivery-destination:d"))',\(tags)"
        scene.root("logs:CreateLogGroup", "'logGroupName':'g',\(tags)")
        scene.root("logs:PutDeliverySource", source)
        scene.root("logs:PutDeliveryDestination", destination(arn("log-group:g")))
        let id = scene.root("logs:CreateDelivery", delivery)["delivery"]?.object?["id"]?.string ?? ""
        let tagged = { (resource: String) in
            DenyRow.Resource(arn: arn(resource), spellings: scene.spellings(arn(resource)), isTagged: true)
        }
        let event = "'logGroupName':'g','logStreamName':'s','logEvents':[{'timestamp':1,'message':'m'}]"
        var all = rows(
            "DescribeLogGroups DescribeResourcePolicies PutResourcePolicy DeleteResourcePolicy DescribeDeliverySources "
                + "DescribeDeliveryDestinations DescribeDeliveries ListLogGroups",
            DenyRow.Resource(arn: "*"),
            "'policyName':'p','policyDocument':'{}'"
        )
        all += logKeyRows(scene) + groupRows(scene, event: event, tags: tags, destination: destination("@"))
        all += rows(
            "CreateLogStream PutLogEvents GetLogEvents DeleteLogStream",
            tagged("log-group:g:log-stream:s"),
            event
        )
        let logged = DenyRow.Resource(arn: bus, isTagged: true)
        all += rows("PutDeliverySource", logged, source, action: "events:AllowVendedLogDeliveryForResource")
        let connecting = "\(delivery),'id':'\(id)',\(destination(arn("log-group:g")))".replacing(",\(tags),", with: ",")
        let names = "CreateDelivery UpdateDeliveryConfiguration"
        all += rows(
            "\(names) PutDeliveryDestination",
            logged,
            connecting,
            action: "events:AllowVendedLogDeliveryForResource"
        )
        all += rows(
            names,
            DenyRow.Resource(arn: arn("log-group:g"), isTagged: true),
            connecting,
            action: "logs:PutLogEvents"
        )
        all += rows("CreateDelivery", DenyRow.Resource(arn: arn("delivery:*")), delivery)
        for name in ["delivery-source:s", "delivery-destination:d"] {
            all += rows("CreateDelivery", tagged(name), delivery)
            all += rows(
                "TagResource UntagResource ListTagsForResource",
                tagged(name),
                "'resourceArn':'@',\(tags),'tagKeys':['k']"
            )
        }
        return all
            + rows("GetDelivery UpdateDeliveryConfiguration DeleteDelivery", tagged("delivery:\(id)"), "'id':'\(id)'")
            + rows("PutDeliverySource GetDeliverySource DeleteDeliverySource", tagged("delivery-source:s"), source)
            + rows(
                "PutDeliveryDestination GetDeliveryDestination PutDeliveryDestinationPolicy GetDeliveryDestinationPolicy "
                    + "DeleteDeliveryDestinationPolicy DeleteDeliveryDestination",
                tagged("delivery-destination:d"),
                destination(arn("log-group:g")) + ",'deliveryDestinationName':'d','deliveryDestinationPolicy':'{}'"
            )
    }

    private static func logKeyRows(_ scene: DenyScene) -> [DenyRow] {
        scene.api.encrypt()
        let made = scene.root("kms:CreateKey", "'Tags':[{'TagKey':'env','TagValue':'prod'}]")["KeyMetadata"]?.object
        let (arn, id) = (made?["Arn"]?.string ?? "", made?["KeyId"]?.string ?? "")
        let key = DenyRow.Resource(arn: arn, spellings: [id] + scene.spellings(arn), isTagged: true)
        scene.root("logs:CreateLogGroup", "'logGroupName':'keyed','kmsKeyId':'\(arn)'")
        scene.root("logs:CreateLogGroup", "'logGroupName':'plain'")
        return rows("CreateLogGroup", key, "'logGroupName':'new','kmsKeyId':'@'", action: "kms:DescribeKey")
            + rows("AssociateKmsKey", key, "'logGroupName':'plain','kmsKeyId':'@'", action: "kms:DescribeKey")
            + rows(
                "GetLogEvents FilterLogEvents DisassociateKmsKey",
                key,
                "'logGroupName':'keyed','logStreamName':'s'",
                action: "kms:Decrypt"
            )
    }

    private static func groupRows(_ scene: DenyScene, event: String, tags: String, destination: String) -> [DenyRow] {
        let arn = { (resource: String) in scene.arn("logs", resource) }
        let groupSpellings = scene.spellings(arn("log-group:g")).flatMap { [$0, "\($0):*"] }
        var all: [DenyRow] = []
        for name in ["log-group:g", "log-group:g:*"] {
            let group = DenyRow.Resource(arn: arn(name), spellings: groupSpellings, isTagged: true)
            all += rows(
                "GetLogEvents FilterLogEvents DescribeLogStreams",
                group,
                "'logGroupIdentifier':'@','logStreamName':'s'"
            )
            all += rows("PutDeliveryDestination", group, destination, action: "logs:PutLogEvents")
            all += rows(
                "TagResource UntagResource ListTagsForResource",
                group,
                "'resourceArn':'@',\(tags),'tagKeys':['k']"
            )
            for fields in ["'logGroupName':'g'", "'resourceIdentifier':'@'"] {
                all += rows("AssociateKmsKey DisassociateKmsKey", group, "\(fields),'kmsKeyId':'k'")
            }
            all += rows("UntagLogGroup", group, "'logGroupName':'g','tags':['k']")
            all += rows("CreateLogGroup", group, "'logGroupName':'g',\(tags)", action: "logs:TagResource")
            all += rows(
                "CreateLogGroup TagLogGroup ListTagsLogGroup PutRetentionPolicy DeleteRetentionPolicy CreateLogStream "
                    + "PutLogEvents DeleteLogStream DeleteLogGroup",
                group,
                "\(event),\(tags),'retentionInDays':1"
            )
        }
        return all
    }

    private static func rows(_ names: String, _ resource: DenyRow.Resource, _ fields: String, action: String? = nil)
        -> [DenyRow]
    {
        names.split(separator: " ").map {
            DenyRow(operation: "logs:\($0)", action: action ?? "logs:\($0)", resource: resource, fields: fields)
        }
    }
}
