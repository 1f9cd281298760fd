import AWSWire
import EventModel
import MemoryPorts
import Polling
import Queues
import SansIO
import Testing

/// Values and errors on which callers of AWS rely. `response_fields.py` checks that no field is missing.
@Suite struct ResponseDetailTests {
    private let scene = DenyScene()

    @Test func aPolicyChangesUnderTheRevisionOfWhatHasIt() {
        let function = "'FunctionName':'deployed'"
        let latest = scene.root("lambda:GetFunctionConfiguration", function)["RevisionId"]?.string
        scene.root("lambda:PublishVersion", function)
        let alias = scene.root("lambda:CreateAlias", "\(function),'Name':'live','FunctionVersion':'1'")["RevisionId"]?
            .string
        let change = { (operation: String, qualifier: String, revision: String?) in
            let statement = "'StatementId':'s','Action':'lambda:InvokeFunction','Principal':'events.amazonaws.com'"
            return scene.code(
                "lambda:\(operation)",
                "'FunctionName':'deployed\(qualifier)',\(statement),'RevisionId':'\(revision ?? "")'"
            )
        }
        #expect(change("AddPermission", ":live", latest) == "PreconditionFailedException")
        #expect(change("AddPermission", "", alias) == "PreconditionFailedException")
        for (qualifier, revision) in [(":live", alias), (":1", latest), ("", latest)] {
            #expect(change("AddPermission", qualifier, revision) == "")
            #expect(change("RemovePermission", qualifier, revision) == "")
        }
        scene.root("lambda:UpdateAlias", "\(function),'Name':'live','Description':'newer'")
        #expect(change("AddPermission", ":live", alias) == "PreconditionFailedException")
    }

    @Test(arguments: ["CreateSchedule", "UpdateSchedule"]) func anExpressionIsCheckedBeforeItsRole(operation: String) {
        let target =
            "'Target':{'Arn':'\(scene.arn("sqs", "K"))','RoleArn':'arn:aws:iam::\(DenyScene.account):role/none'}"
        let fields = "'Name':'s',\(DenyScene.timing),\(target)"
        #expect(scene.error("scheduler:\(operation)", fields).contains("execution role"))
        #expect(
            scene.error("scheduler:\(operation)", fields.replacing("1 minute", with: "1 year")).contains("rate(1 year)")
        )
    }

    @Test(arguments: [("kinesis", "stream/s", "KinesisStream"), ("dynamodb", "table/t/stream/1", "DynamoDBStream")])
    func aPipeFromAStreamLearnsThatOnlyQueuesAreSources(service: String, resource: String, kind: String) {
        let source =
            "'Source':'\(scene.arn(service, resource))','SourceParameters':{'\(kind)Parameters':{'StartingPosition':'LATEST'}}"
        let fields = "'Name':'p',\(source),'Target':'\(scene.arn("sqs", "K"))','RoleArn':'\(scene.role)'"
        #expect(scene.error("pipes:CreatePipe", fields).contains("must be the ARN of an SQS queue"))
    }

    @Test func aRecordWithoutAttributesHasNullAsTheirDigest() throws {
        let queue = QueueKey(region: "us-east-1", account: scene.api.accounts[0], name: "q")
        let message = try #require(
            PolledMessage(.object(["MessageId": "m", "ReceiptHandle": "h", "Body": "b"]), from: queue)
        )
        #expect(message.record["md5OfMessageAttributes"]?.isNull == true)
    }

    @Test func errorsHaveTheCodesOfAWS() {
        let session = "'RoleArn':'\(scene.role)','RoleSessionName':'job','TransitiveTagKeys':['k']"
        #expect(scene.code("sts:AssumeRole", session) == "InvalidParameterValue")
        #expect(
            scene.code("iam:AttachRolePolicy", "'RoleName':'r','PolicyArn':'the-name-of-a-long-policy'")
                == "ValidationError"
        )
        let tags = { (count: Int) in
            "'Tags':[\((0..<count).map { "{'TagKey':'\($0)','TagValue':''}" }.joined(separator: ","))]"
        }
        scene.api.encrypt()
        #expect(scene.code("kms:CreateKey", tags(51)) == "TagException")
        let key = scene.root("kms:CreateKey", tags(50))["KeyMetadata"]?.object?["KeyId"]?.string ?? ""
        #expect(
            scene.code("kms:TagResource", "'KeyId':'\(key)','Tags':[{'TagKey':'k','TagValue':''}]") == "TagException"
        )
        #expect(scene.code("kms:CreateAlias", "'AliasName':'orders','TargetKeyId':'\(key)'") == "ValidationException")
    }

    @Test(arguments: [("put", ""), ("Post", ""), ("delete", "ValidationException")])
    func theMethodOfOAuthHasAnyCase(method: String, code: String) {
        let oauth =
            "'ClientParameters':{'ClientID':'i','ClientSecret':'s'},'AuthorizationEndpoint':'https://id.example.com/t'"
        let fields =
            "'AuthorizationType':'OAUTH_CLIENT_CREDENTIALS','AuthParameters':{'OAuthParameters':{\(oauth),'HttpMethod':'\(method)'}}"
        #expect(scene.code("events:CreateConnection", "'Name':'o',\(fields)") == code)
    }

    @Test(arguments: [("lambda", "/2015-03-31/functions/none", true), ("scheduler", "/schedules/none", false)])
    func onlyTheErrorsOfLambdaHaveAType(service: String, path: String, hasType: Bool) {
        var request = scene.api.plain("", "")
        (request.method, request.target, request.headers) = ("GET", path, [HTTPField("host", "127.0.0.1:8010")])
        let answer = scene.api.call(scene.api.signed(request, service: service))
        #expect(answer.status == 404 && answer.text.contains(#""Type":"User""#) == hasType)
    }

    @Test func theMaterialOfAKeyHasAnIDUntilItIsRotated() throws {
        scene.api.encrypt()
        let created = try #require(scene.root("kms:CreateKey", "")["KeyMetadata"]?.object)
        let (key, first) = ("'KeyId':'\(created["KeyId"]?.string ?? "")'", created["CurrentKeyMaterialId"])
        #expect(first?.string.flatMap { Hexadecimal.bytes($0) }?.count == 32)
        let data = scene.root("kms:GenerateDataKey", "\(key),'KeySpec':'AES_256'")
        scene.root("kms:RotateKeyOnDemand", key)
        let second = scene.root("kms:DescribeKey", key)["KeyMetadata"]?.object?["CurrentKeyMaterialId"]
        let blob = "'CiphertextBlob':'\(data["CiphertextBlob"]?.string ?? "")'"
        #expect(
            data["KeyMaterialId"] == first && scene.root("kms:Decrypt", blob)["KeyMaterialId"] == first
                && second != first
        )
        let moved = scene.root("kms:ReEncrypt", "\(blob),\(key.replacing("KeyId", with: "DestinationKeyId"))")
        #expect(moved["SourceKeyMaterialId"] == first && moved["DestinationKeyMaterialId"] == second)
        #expect(scene.root("kms:CreateKey", "")["KeyMetadata"]?.object?["CurrentKeyMaterialId"] != first)
    }

    @Test func aRoleShowsItsLastSession() {
        let lastUse = { scene.root("iam:GetRole", "'RoleName':'admin'")["Role"]?.object?["RoleLastUsed"]?.object }
        #expect(lastUse() == [:])
        for region in ["us-east-1", "eu-west-1"] {
            scene.api.region = region
            scene.api.shard.advance(by: .seconds(2))
            let time = CivilTime(scene.api.shard.now).iso8601
            scene.root("sts:AssumeRole", "'RoleArn':'\(scene.role)','RoleSessionName':'job'")
            #expect(lastUse() == ["LastUsedDate": .string(time), "Region": .string(region)])
        }
    }

    @Test func anAccountInAPolicyReadsBackAsItsRoot() {
        let policy = { (principal: String, action: String) in
            "{'Statement':[{'Effect':'Allow','Principal':{'AWS':'\(principal)'},'Action':\(action)}]}"
        }
        let (id, root) = (DenyScene.account, "arn:aws:iam::\(DenyScene.account):root")
        let texts = [id, root].map { policy($0, "'sqs:SendMessage','Resource':'*'") }
        for text in texts + texts {
            scene.root("sqs:CreateQueue", "'QueueName':'p','Attributes':{'Policy':\(PipeScene.quoted(text))}")
        }
        let shown = scene.root("sqs:GetQueueAttributes", "'QueueUrl':'p','AttributeNames':['Policy']")["Attributes"]
        #expect(shown?.object?["Policy"]?.string == texts[1].replacing("'", with: "\""))
        let expected = "'ExpectedPolicy':\(PipeScene.quoted(texts[1]))"
        scene.root("sqs:SetQueueAttributes", "'QueueUrl':'p','Attributes':{'Policy':''},\(expected)")
        let trust = PipeScene.quoted(policy(id, "'sts:AssumeRole'"))
        scene.root("iam:CreateRole", "'RoleName':'new','AssumeRolePolicyDocument':\(trust)")
        let document = scene.root("iam:GetRole", "'RoleName':'new'")["Role"]?.object?["AssumeRolePolicyDocument"]
        #expect(document?.string?.contains(PercentEncoding.encode(root)) == true)
    }

    @Test func listsHaveOnlyWhatTheirFiltersName() {
        let destination = scene.arn("logs", "delivery-destination:d")
        let group =
            "'deliveryDestinationConfiguration':{'destinationResourceArn':'\(scene.arn("logs", "log-group:new"))'}"
        let bus = scene.arn("events", "event-bus/default")
        scene.root("logs:CreateLogGroup", "'logGroupName':'new','logGroupClass':'ESSENTIALS'")
        scene.root("logs:PutDeliverySource", "'name':'s','resourceArn':'\(bus)','logType':'INFO_LOGS'")
        scene.root("logs:PutDeliveryDestination", "'name':'d',\(group)")
        scene.root("logs:CreateDelivery", "'deliverySourceName':'s','deliveryDestinationArn':'\(destination)'")
        scene.api.encrypt()
        scene.root("kms:CreateKey", "'Description':'d'")
        let count = { (operation: String, field: String, value: String) in
            scene.root(operation, "'\(field)':['\(value)']").members.compactMap(\.value.array).first?.count
        }
        for (plural, field, value) in [
            ("DeliverySources", "resourceArns", bus), ("DeliveryDestinations", "names", "d"),
            ("Deliveries", "deliverySourceNames", "s"),
        ] {
            #expect([value, "other"].map { count("logs:Describe\(plural)", field, $0) } == [1, 0], "\(plural)")
        }
        #expect(count("kms:ListKeys", "ResourceOwners", "SELF") ?? 0 > 0)
        #expect(count("kms:ListKeys", "ResourceOwners", "OTHER_ACCOUNTS_VIA_RAM") == 0)
    }

    @Test(arguments: [
        ("iam:UpdateRole", "'RoleName':'admin'", "MaxSigninSessionDuration", "3600"),
        ("iam:CreateOpenIDConnectProvider", "'Url':'https://a.example'", "ContextProvider", "{'SubjectSourceKey':'s'}"),
        (
            "lambda:UpdateFunctionConfiguration", "'FunctionName':'deployed'", "AcceleratorConfig",
            "{'AcceleratorMemorySize':1}"
        ),
        ("lambda:UpdateFunctionConfiguration", "'FunctionName':'deployed'", "RuntimeConfig", "{'RuntimeAlias':'a'}"),
        (
            "lambda:UpdateFunctionCode", "'FunctionName':'deployed','ZipFile':'AAAA'", "S3ObjectStorageMode",
            "'REFERENCE'"
        ),
        ("logs:PutDeliveryDestination", "'name':'d'", "roleArn", "'r'"),
    ])
    func aFieldThatCannotHaveItsEffectIsRefused(operation: String, fields: String, name: String, value: String) {
        #expect(scene.error(operation, "\(fields),'\(name)':\(value)").contains(name))
    }
}
