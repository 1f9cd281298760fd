import EventModel

extension DenyTable {
    static func keyRows(_ scene: DenyScene) -> [DenyRow] {
        scene.api.encrypt()
        let made = scene.root("kms:CreateKey", "'Tags':[{'TagKey':'env','TagValue':'prod'}]")["KeyMetadata"]?.object
        let (arn, id) = (made?["Arn"]?.string ?? "", made?["KeyId"]?.string ?? "")
        scene.root("kms:CreateAlias", "'AliasName':'alias/k','TargetKeyId':'\(id)'")
        let blob = scene.root("kms:Encrypt", "'KeyId':'\(id)','Plaintext':'AAAA'")["CiphertextBlob"]?.string ?? ""
        let key = DenyRow.Resource(arn: arn, spellings: [id] + scene.spellings(arn, anyPartition: true), isTagged: true)
        let alias = scene.arn("kms", "alias/k")
        var aliased = key
        aliased.spellings += ["alias/k"] + scene.spellings(alias)

        var rows: [DenyRow] = []
        func add(_ names: String, _ resource: DenyRow.Resource, _ fields: String = "'KeyId':'@'", action: String? = nil)
        {
            for name in names.split(separator: " ").map({ $0.contains(":") ? String($0) : "kms:\($0)" }) {
                rows.append(DenyRow(operation: name, action: action ?? name, resource: resource, fields: fields))
            }
        }
        let tags = "'Tags':[{'TagKey':'k','TagValue':'v'}]"
        add("CreateKey ListKeys ListAliases", .init(arn: "*"), "")
        add("CreateKey", .init(arn: "*"), tags, action: "kms:TagResource")
        let use = "'KeyId':'@','Plaintext':'AAAA','KeySpec':'AES_256','CiphertextBlob':'\(blob)'"
        add("DescribeKey Encrypt Decrypt GenerateDataKey GenerateDataKeyWithoutPlaintext", aliased, use)
        add("Decrypt", key, "'CiphertextBlob':'\(blob)'")
        for action in ["kms:ReEncryptFrom", "kms:ReEncryptTo"] {
            add("ReEncrypt", aliased, "'CiphertextBlob':'\(blob)','DestinationKeyId':'@'", action: action)
        }
        let source = "'EventSourceArn':'\(scene.arn("events", "event-bus/b"))'"
        let target = "'Target':{'Arn':'\(scene.arn("sqs", "K"))','RoleArn':'\(scene.role)'}"
        for action in ["kms:DescribeKey", "kms:Decrypt"] {
            let fields = "'Name':'keyed','ArchiveName':'keyed',\(source),\(DenyScene.apiKey),'KmsKeyIdentifier':'@'"
            add("events:CreateEventBus events:CreateArchive events:CreateConnection", aliased, fields, action: action)
            add(
                "scheduler:CreateSchedule",
                key,
                "'Name':'k',\(DenyScene.timing),\(target),'KmsKeyArn':'\(arn)'",
                action: action
            )
        }
        scene.root("sqs:CreateQueue", "'QueueName':'keyed','Attributes':{'KmsMasterKeyId':'\(id)'}")
        let queue = "'QueueUrl':'keyed','MessageBody':'m','Attributes':{'KmsMasterKeyId':''}"
        add("sqs:SendMessage sqs:SendMessageBatch", key, queue, action: "kms:GenerateDataKey")
        add("sqs:ReceiveMessage sqs:SetQueueAttributes", key, queue, action: "kms:Decrypt")
        for resource in [key, .init(arn: alias, spellings: [id])] {
            add("CreateAlias UpdateAlias DeleteAlias", resource, "'AliasName':'alias/k','TargetKeyId':'@'")
        }
        add("TagResource UntagResource ListResourceTags", key, "'KeyId':'@',\(tags),'TagKeys':['k']")
        add(
            "GetKeyPolicy PutKeyPolicy ListKeyPolicies UpdateKeyDescription",
            key,
            "'KeyId':'@','Policy':'{}','Description':''"
        )
        add("EnableKeyRotation DisableKeyRotation GetKeyRotationStatus RotateKeyOnDemand", key)
        add("ScheduleKeyDeletion CancelKeyDeletion DisableKey EnableKey", key)
        return rows
    }
}
