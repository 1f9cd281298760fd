import EventModel
import SansIO
import Testing

/// SQS over the query protocol, as clients from before the end of 2023 speak it (spec: control §1.5, §13.1).
@Suite struct QueueFormTests {
    private let url = "http://127.0.0.1:8010/111122223333/q"

    /// The texts of all elements of that name.
    private func elements(_ name: String, _ answer: APIScene.Answer) -> [String] {
        answer.text.split(separator: "<\(name)>", omittingEmptySubsequences: false).dropFirst()
            .compactMap { $0.split(separator: "</\(name)>", omittingEmptySubsequences: false).first.map(String.init) }
    }

    @Test func queuesHaveTheNamesOfForms() {
        let scene = APIScene()
        let created = scene.form(
            "Action=CreateQueue&Version=2012-11-05&QueueName=q&Attribute.1.Name=DelaySeconds&Attribute.1.Value=0"
                + "&Attribute.2.Name=VisibilityTimeout&Attribute.2.Value=7&Tag.1.Key=team&Tag.1.Value=a%26b+c"
        )
        #expect(created.status == 200)
        #expect(created.headers.contains(HTTPField("content-type", "text/xml")))
        #expect(
            created.text.hasPrefix(
                "<CreateQueueResponse xmlns=\"http://queue.amazonaws.com/doc/2012-11-05/\"><CreateQueueResult><QueueUrl>"
                    + "\(url)</QueueUrl></CreateQueueResult><ResponseMetadata><RequestId>"
            )
        )
        let some = scene.form(
            "Action=GetQueueAttributes&QueueUrl=\(url)&AttributeName.1=VisibilityTimeout&AttributeName.2=DelaySeconds"
        )
        #expect(
            some.text.contains(
                "<GetQueueAttributesResult><Attribute><Name>DelaySeconds</Name><Value>0</Value></Attribute>"
                    + "<Attribute><Name>VisibilityTimeout</Name><Value>7</Value></Attribute></GetQueueAttributesResult>"
            )
        )
        let none = scene.form("Action=GetQueueAttributes&QueueUrl=\(url)")
        #expect(none.text.contains("<GetQueueAttributesResult/>"))
        #expect(
            scene.form("Action=ListQueueTags&QueueUrl=\(url)").text.contains(
                "<ListQueueTagsResult><Tag><Key>team</Key><Value>a&amp;b c</Value></Tag></ListQueueTagsResult>"
            )
        )
        // Botocore writes the member's own name here.
        scene.form("Action=TagQueue&QueueUrl=\(url)&Tags.1.Key=cost&Tags.1.Value=z")
        scene.form("Action=UntagQueue&QueueUrl=\(url)&TagKey.1=team")
        #expect(elements("Key", scene.form("Action=ListQueueTags&QueueUrl=\(url)")) == ["cost"])
        scene.form("Action=SetQueueAttributes&QueueUrl=\(url)&Attribute.1.Name=DelaySeconds&Attribute.1.Value=5")
        let all = scene.form("Action=GetQueueAttributes&QueueUrl=\(url)&AttributeName.1=All")
        #expect(all.text.contains("<Name>DelaySeconds</Name><Value>5</Value>"))
        #expect(elements("QueueUrl", scene.form("Action=GetQueueUrl&QueueName=q")) == [url])
        #expect(elements("QueueUrl", scene.form("Action=ListQueues&MaxResults=10")) == [url])
        let deleted = scene.form("Action=DeleteQueue&QueueUrl=\(url)")
        #expect(!deleted.text.contains("DeleteQueueResult"), "an operation without output has no result element")
        #expect(scene.form("Action=ListQueues").text.contains("<ListQueuesResult/>"))
    }

    @Test func messagesHaveTheNamesOfForms() {
        let scene = APIScene()
        scene.form("Action=CreateQueue&QueueName=q")
        let sent = scene.form(
            "Action=SendMessage&QueueUrl=\(url)&MessageBody=h%C3%A9llo&DelaySeconds=0"
                + "&MessageAttribute.1.Name=n&MessageAttribute.1.Value.DataType=Number.int"
                + "&MessageAttribute.1.Value.StringValue=42&MessageAttribute.2.Name=b"
                + "&MessageAttribute.2.Value.DataType=Binary&MessageAttribute.2.Value.BinaryValue=AAH%2F"
        )
        #expect(elements("MD5OfMessageBody", sent) == ["be50e8478cf24ff3595bc7307fb91b50"])
        #expect(elements("MD5OfMessageAttributes", sent) == ["add0326652e50cfcbf1f4066c99be1c4"])
        let received = scene.form(
            "Action=ReceiveMessage&QueueUrl=\(url)&MaxNumberOfMessages=10&WaitTimeSeconds=0&VisibilityTimeout=30"
                + "&AttributeName.1=ApproximateReceiveCount&MessageAttributeName.1=All"
        )
        let id = elements("MessageId", sent).first ?? ""
        #expect(received.text.contains("<ReceiveMessageResult><Message><MessageId>\(id)</MessageId>"))
        #expect(elements("Body", received) == ["h\u{E9}llo"])
        #expect(elements("Attribute", received) == ["<Name>ApproximateReceiveCount</Name><Value>1</Value>"])
        #expect(
            elements("MessageAttribute", received) == [
                "<Name>b</Name><Value><DataType>Binary</DataType><BinaryValue>AAH/</BinaryValue></Value>",
                "<Name>n</Name><Value><DataType>Number.int</DataType><StringValue>42</StringValue></Value>",
            ]
        )
        let handle = elements("ReceiptHandle", received).first?.replacing("+", with: "%2B") ?? ""
        let change = "Action=ChangeMessageVisibility&QueueUrl=\(url)&ReceiptHandle=\(handle)&VisibilityTimeout=0"
        #expect(scene.form(change).status == 200)
        #expect(scene.form("Action=DeleteMessage&QueueUrl=\(url)&ReceiptHandle=\(handle)").status == 200)
        let empty = scene.form("Action=ReceiveMessage&QueueUrl=\(url)&WaitTimeSeconds=0")
        #expect(empty.text.contains("<ReceiveMessageResult/>"))
    }

    @Test func batchesAnswerEntryByEntry() {
        let scene = APIScene()
        scene.form("Action=CreateQueue&QueueName=q")
        let entry = "SendMessageBatchRequestEntry"
        let sent = scene.form(
            "Action=SendMessageBatch&QueueUrl=\(url)&\(entry).1.Id=a&\(entry).1.MessageBody=one"
                + "&\(entry).2.Id=b&\(entry).2.MessageBody=two&\(entry).2.DelaySeconds=901"
        )
        #expect(elements("SendMessageBatchResultEntry", sent).count == 1)
        let failed = elements("BatchResultErrorEntry", sent)
        #expect(failed.count == 1)
        let start = "<Id>b</Id><SenderFault>true</SenderFault><Code>InvalidParameterValue</Code>"
        #expect(failed.first?.hasPrefix(start) == true)
        let handle = elements("ReceiptHandle", scene.form("Action=ReceiveMessage&QueueUrl=\(url)")).first ?? ""
        let text = handle.replacing("+", with: "%2B")
        let changed = scene.form(
            "Action=ChangeMessageVisibilityBatch&QueueUrl=\(url)&ChangeMessageVisibilityBatchRequestEntry.1.Id=a"
                + "&ChangeMessageVisibilityBatchRequestEntry.1.ReceiptHandle=\(text)"
                + "&ChangeMessageVisibilityBatchRequestEntry.1.VisibilityTimeout=60"
        )
        #expect(elements("ChangeMessageVisibilityBatchResultEntry", changed) == ["<Id>a</Id>"])
        let deleted = scene.form(
            "Action=DeleteMessageBatch&QueueUrl=\(url)&DeleteMessageBatchRequestEntry.1.Id=a"
                + "&DeleteMessageBatchRequestEntry.1.ReceiptHandle=\(text)"
        )
        #expect(elements("DeleteMessageBatchResultEntry", deleted) == ["<Id>a</Id>"])
        // Clients write an empty list as a field without a value.
        let none = scene.form("Action=SendMessageBatch&QueueUrl=\(url)&Entries=")
        #expect(elements("Code", none) == ["AWS.SimpleQueueService.EmptyBatchRequest"])
    }

    @Test func permissionsHaveTheNamesOfForms() {
        let scene = APIScene()
        scene.form("Action=CreateQueue&QueueName=q")
        let granted = scene.form(
            "Action=AddPermission&Label=l&AWSAccountId.1=444455556666&ActionName.1=SendMessage"
                + "&ActionName.2=GetQueueUrl&QueueUrl=\(url)"
        )
        #expect(granted.status == 200 && !granted.text.contains("AddPermissionResult"), "\(granted.text)")
        #expect(scene.form("Action=SendMessage&QueueUrl=\(url)&MessageBody=m", as: "b").status == 200)
        #expect(scene.form("Action=RemovePermission&Label=l&QueueUrl=\(url)").status == 200)
        #expect(scene.form("Action=SendMessage&QueueUrl=\(url)&MessageBody=m", as: "b").status == 403)
    }

    @Test func deadLettersMoveBack() {
        let scene = APIScene()
        let dead = "arn:aws:sqs:us-east-1:111122223333:dead"
        scene.form("Action=CreateQueue&QueueName=dead")
        let policy = "%7B%22deadLetterTargetArn%22%3A%22\(dead)%22%2C%22maxReceiveCount%22%3A1%7D"
        scene.form("Action=CreateQueue&QueueName=q&Attribute.1.Name=RedrivePolicy&Attribute.1.Value=\(policy)")
        let sources = scene.form("Action=ListDeadLetterSourceQueues&QueueUrl=http://x/111122223333/dead")
        #expect(elements("QueueUrl", sources) == [url])
        let started = scene.form("Action=StartMessageMoveTask&SourceArn=\(dead)&MaxNumberOfMessagesPerSecond=5")
        #expect(elements("TaskHandle", started).count == 1)
        let tasks = scene.form("Action=ListMessageMoveTasks&SourceArn=\(dead)&MaxResults=10")
        #expect(elements("ListMessageMoveTasksResultEntry", tasks).count == 1)
        #expect(elements("MaxNumberOfMessagesPerSecond", tasks) == ["5"])
        let cancelled = scene.form("Action=CancelMessageMoveTask&TaskHandle=x")
        #expect(elements("Message", cancelled) == ["Value for parameter TaskHandle is invalid."])
        #expect(scene.form("Action=PurgeQueue&QueueUrl=\(url)").status == 200)
        let again = scene.form("Action=PurgeQueue&QueueUrl=\(url)")
        #expect(again.status == 403)
        #expect(elements("Code", again) == ["AWS.SimpleQueueService.PurgeQueueInProgress"])
    }

    @Test func errorsHaveTheCodesOfTheQueryProtocol() {
        let scene = APIScene()
        let missing = scene.form("Action=GetQueueUrl&QueueName=none")
        #expect(missing.status == 400)
        #expect(
            missing.text.hasPrefix(
                "<ErrorResponse xmlns=\"http://queue.amazonaws.com/doc/2012-11-05/\"><Error><Type>Sender</Type>"
                    + "<Code>AWS.SimpleQueueService.NonExistentQueue</Code>"
                    + "<Message>The specified queue does not exist for this wsdl version.</Message><Detail/></Error><RequestId>"
            )
        )
        scene.form("Action=CreateQueue&QueueName=q")
        let other = scene.form("Action=CreateQueue&QueueName=q&Attribute.1.Name=DelaySeconds&Attribute.1.Value=5")
        #expect(elements("Code", other) == ["QueueAlreadyExists"])
        #expect(elements("Code", scene.form("Action=CreateQueue")) == ["MissingParameter"])
        #expect(elements("Code", scene.form("Action=Nonsense&QueueUrl=\(url)")) == ["InvalidAction"])
        let number = scene.form("Action=ReceiveMessage&QueueUrl=\(url)&WaitTimeSeconds=soon")
        #expect(elements("Message", number) == ["WaitTimeSeconds must be an integer"])
        let foreign = scene.form("Action=SendMessage&QueueUrl=\(url)&MessageBody=m", as: "b")
        #expect(foreign.status == 403)
        #expect(elements("Code", foreign) == ["AccessDenied"])
    }

    @Test func theURLOfAQueueIsAPlaceToSendTo() {
        let scene = APIScene()
        scene.form("Action=CreateQueue&QueueName=q")
        let sent = scene.form("Action=SendMessage&MessageBody=a%2Bb+c%20d", path: "/111122223333/q")
        #expect(sent.status == 200)
        let received = scene.form(
            "Action=ReceiveMessage&Version=2012-11-05&MaxNumberOfMessages=1",
            path: "/111122223333/q",
            method: "GET"
        )
        #expect(elements("Body", received) == ["a+b c d"])
        // A client that was given the bare name.
        #expect(scene.form("Action=SendMessage&MessageBody=m", path: "/q").status == 200)
        let named = scene.form("Action=PurgeQueue&QueueUrl=http://x/111122223333/none", path: "/111122223333/q")
        #expect(elements("Code", named) == ["AWS.SimpleQueueService.NonExistentQueue"], "the member decides")
    }

    /// Spec: control §13.3. XML cannot hold what JSON can, and readers take a plain carriage return for a line feed.
    @Test func bodiesComeBackAsXMLHoldsThem() {
        let scene = APIScene()
        scene.form("Action=CreateQueue&QueueName=q")
        let refused = scene.form("Action=SendMessage&QueueUrl=\(url)&MessageBody=a%01b")
        #expect(elements("Code", refused) == ["InvalidMessageContents"])
        let noText = scene.form("Action=SendMessage&QueueUrl=\(url)&MessageBody=a%FFb")
        #expect(elements("Message", noText) == ["The value of the field MessageBody is not valid UTF-8."])
        scene.form("Action=SendMessage&QueueUrl=\(url)&MessageBody=%3Ca%3E%26%22%0D%0A%09%F0%9F%9A%8C%zz%2")
        let received = scene.form("Action=ReceiveMessage&QueueUrl=\(url)")
        #expect(elements("Body", received) == ["&lt;a&gt;&amp;&quot;&#xD;\n\t\u{1F68C}%zz%2"])
    }

    @Test func tooManyFieldsAreRefused() {
        let scene = APIScene()
        let many = (1...4_001).map { "Attribute.\($0).Name=a" }.joined(separator: "&")
        #expect(elements("Message", scene.form(many)) == ["The request has more than 4000 fields."])
    }

    @Test func acceptSelectsJSON() {
        let scene = APIScene()
        scene.form("Action=CreateQueue&QueueName=q")
        func result(_ action: String, _ fields: String = "") -> JSONObject? {
            let response = scene.form("Action=\(action)&QueueUrl=q\(fields)", accept: "application/json")
            #expect(response.headers.contains(HTTPField("content-type", "application/json")))
            return response.body["\(action)Response"]?.object?["\(action)Result"]?.object
        }
        #expect(result("ReceiveMessage")?["messages"]?.isNull == true)
        #expect(result("SendMessage", "&MessageBody=hi")?["MessageId"] != nil)
        #expect(result("ReceiveMessage")?["messages"]?.array?.first?.object?["Body"] == "hi")
        #expect(result("ListQueues")?["queueUrls"] == .array([.string(url)]))
        let attributes = result("GetQueueAttributes", "&AttributeName.1=DelaySeconds")?["Attributes"]
        #expect(attributes?.text == #"[{"Name":"DelaySeconds","Value":"0"}]"#)
        let error = scene.form("Action=SendMessage&QueueUrl=q", accept: "Application/JSON, */*").body["Error"]?.object
        #expect(error?["Code"] == "MissingParameter")
        #expect(error?["Message"] == "The request must contain the parameter MessageBody.")
        #expect(scene.form("Action=ListQueues", accept: "text/xml, application/json").text.hasPrefix("<"))
    }

    @Test(arguments: [false, true], ["ListQueues", "CreateQueue", "Dance"])
    func aQueueURLRefusesOtherActions(isStrict: Bool, action: String) {
        let scene = APIScene(isStrict: isStrict)
        let response = scene.form("Action=\(action)&QueueName=q", path: "/111122223333/q")
        let isRefused = isStrict || action == "Dance"
        #expect(elements("Code", response) == (isRefused ? ["InvalidAction"] : []))
        #expect(response.text.contains("The action \(action) is not valid for this endpoint.") == isRefused)
        #expect(scene.form("Action=ListQueues").status == 200)
    }

    @Test func aQueueURLNeedsAnAction() {
        let response = APIScene().form("", path: "/111122223333/q", method: "GET", accept: "application/json")
        #expect(response.status == 404 && response.text == "<UnknownOperationException/>")
    }
}
