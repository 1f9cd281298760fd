import Assembly
import Encryption
import EventModel
import KeyManagement
import Logs
import MemoryPorts
import PeerProtocol
import Router
import SansIO
import ServiceKit
import StorePorts
import Testing

/// The group `g` under a tenant's key (spec: logs §8).
@Suite struct LogKeyTests {
    private let keys = KeyScene()
    private let scene: LogScene
    private var account: AccountID { scene.base.api.accounts[0] }
    private var event: String { LogScene.events([(scene.now, "refused")]) }

    init() {
        scene = LogScene(keys.base)
        scene.call("CreateLogStream")
        scene.call("AssociateKmsKey", "'kmsKeyId':'\(keys.key)'")
    }

    private func shownKey(of name: String = "g") -> String? {
        let output = scene.call("DescribeLogGroups", "'logGroupIdentifiers':['\(name)']")
        return LogScene.values("kmsKeyId", in: output, of: "logGroups").first
    }

    /// The statement that AWS's guide and the CDK write.
    private func statement(for service: String, groups: String = "g") -> String {
        "'Principal':{'Service':'\(service).amazonaws.com'},'Action':['kms:Decrypt*','kms:GenerateDataKey*'],"
            + "'Condition':{'ArnLike':{'kms:EncryptionContext:aws:logs:arn':'\(scene.base.arn("logs", "log-group:\(groups)"))'}}"
    }

    @Test func anUnavailableKeyRefusesWritersAndReaders() {
        scene.put("kept")
        for (operation, fields, text) in [
            ("DisableKey", "'_':0", "is disabled"),
            ("PutKeyPolicy", KeyScene.policy(KeyScene.owner), "logs.us-east-1.amazonaws.com"),
        ] {
            keys.kms(operation, fields)
            for name in ["PutLogEvents", "GetLogEvents", "FilterLogEvents"] {
                let error = scene.error(name, event)
                #expect(error.contains(keys.key) && error.contains(text), "\(name): \(error)")
                #expect(
                    keys.code("logs:\(name)", "'logGroupName':'g','logStreamName':'s',\(event)")
                        == "AccessDeniedException"
                )
            }
            let paused = scene.base.router.keys.pausedResources(of: account, in: scene.base.region)
            #expect(paused.map(\.arn) == [scene.arn])
            keys.kms("EnableKey")
        }
        keys.kms("PutKeyPolicy", KeyScene.policy(KeyScene.owner, statement(for: "logs.us-east-1")))
        #expect(scene.messages() == ["kept"])
    }

    @Test(arguments: ["logs.us-east-1", "logs"]) func thePolicyNamesTheServiceAndTheGroups(service: String) {
        keys.kms("PutKeyPolicy", KeyScene.policy(KeyScene.owner, statement(for: service, groups: "g*")))
        scene.call("CreateLogGroup", "'logGroupName':'g2','kmsKeyId':'\(keys.key)'")
        #expect(shownKey(of: "g2") == keys.key && scene.error("PutLogEvents", event).isEmpty)
        #expect(
            keys.code("logs:CreateLogGroup", "'logGroupName':'h','kmsKeyId':'\(keys.key)'") == "AccessDeniedException"
        )
        #expect(scene.error("CreateLogStream", "'logGroupName':'h'").contains("does not exist"))
        let both = [statement(for: "logs"), statement(for: "logs.us-east-1")]
        let denying = KeyScene.policy(KeyScene.owner, both[0], both[1], "'Sid':'D',\(statement(for: service))")
            .replacing(#"Allow\',\'Resource\':\'*\',\'Sid"#, with: #"Deny\',\'Resource\':\'*\',\'Sid"#)
        keys.kms("PutKeyPolicy", denying)
        #expect(scene.error("PutLogEvents", event).contains("explicit deny"))
    }

    @Test func onlyReadersNeedToDecrypt() {
        let logs = "{'Effect':'Allow','Action':['logs:*','kms:DescribeKey'],'Resource':'*'}"
        scene.base.permit(logs)
        #expect(scene.error("CreateLogGroup", "'logGroupName':'h','kmsKeyId':'\(keys.key)'").isEmpty)
        #expect(scene.error("PutLogEvents", event).isEmpty)
        for operation in ["GetLogEvents", "FilterLogEvents", "DisassociateKmsKey"] {
            #expect(scene.error(operation).contains("kms:Decrypt"), "\(operation)")
        }
        let condition = "{'StringEquals':{'kms:ViaService':'logs.us-east-1.amazonaws.com'}}"
        scene.base.permit("\(logs),{'Effect':'Allow','Action':'kms:Decrypt','Resource':'*','Condition':\(condition)}")
        #expect(scene.error("GetLogEvents").isEmpty)
    }

    @Test func theKeyChangesOnlyWhileBothAreEnabled() {
        scene.put("kept")
        let other = keys.newKey()
        let change = "'resourceIdentifier':'\(scene.arn)','kmsKeyId':'\(other)'"
        keys.kms("DisableKey")
        for (operation, fields) in [
            ("AssociateKmsKey", change), ("DisassociateKmsKey", "'logGroupName':'g'"),
            ("CreateLogGroup", "'logGroupName':'h','kmsKeyId':'\(keys.key)'"),
        ] {
            #expect(keys.code("logs:\(operation)", fields) == "InvalidParameterException", "\(operation)")
        }
        #expect(shownKey() == keys.key)
        keys.kms("EnableKey")
        keys.root("logs:AssociateKmsKey", change)
        keys.kms("DisableKey")
        #expect(shownKey() == other && scene.messages() == ["kept"])
        scene.call("DisassociateKmsKey")
        keys.root("kms:DisableKey", "'KeyId':'\(other)'")
        #expect(shownKey() == nil && scene.messages() == ["kept"])
    }

    @Test func badRequestsChangeNothing() {
        let results = scene.base.arn("logs", "query-result:*")
        for (fields, text) in [
            ("'logGroupName':'g','kmsKeyId':'none'", "does not exist"),
            ("'logGroupName':'g','kmsKeyId':''", "greater than or equal to 1"),
            ("'logGroupName':'g','kmsKeyId':'alias/aws/logs'", "DisassociateKmsKey"),
            ("'logGroupName':'h','kmsKeyId':'\(keys.key)'", "log group does not exist"),
            ("'resourceIdentifier':'\(results)','kmsKeyId':'\(keys.key)'", "is no log group"),
            ("'kmsKeyId':'\(keys.key)'", "logGroupName or resourceIdentifier"),
        ] {
            #expect(scene.base.error("logs:AssociateKmsKey", fields).contains(text), "\(fields)")
        }
        #expect(scene.error("CreateLogGroup", "'kmsKeyId':'\(keys.newKey())'").contains("already exists"))
        #expect(shownKey() == keys.key && scene.base.router.context.keyRing.boundKeys == [keys.key])
    }

    @Test func aDeletedGroupLeavesNoBinding() {
        keys.kms("DisableKey")
        scene.call("DeleteLogGroup")
        scene.call("CreateLogGroup")
        scene.call("CreateLogStream")
        scene.put("new")
        #expect(scene.messages() == ["new"] && scene.base.router.context.keyRing.boundKeys.isEmpty)
    }

    @Test func aRuleWaitsForTheKeyUntilItIsDeleted() throws {
        scene.putPolicy("Allow", "events", on: "*")
        let target = keys.impatient(scene.arn).replacing("'RoleArn':'\(scene.base.role)',", with: "")
        keys.root("events:PutTargets", "'Rule':'r','Targets':[{'Id':'t',\(target)}]")
        keys.kms("DisableKey")
        let waiting = try scene.base.deliver()
        #expect(waiting.letters.isEmpty && waiting.simulation.contains("is disabled"))
        scene.wait(120)
        keys.kms("EnableKey")
        #expect(scene.records().count == 1 && scene.base.receive("dead").isEmpty)
        keys.deleteKey()
        #expect(try scene.base.deliver().letters.contains("was deleted"))
        #expect(scene.error("PutLogEvents", event).contains("was deleted"))
        scene.call("DisassociateKmsKey")
        #expect(scene.error("PutLogEvents", event).isEmpty)
    }

    @Test func functionsAndVendedLogsLoseTheirLinesWhileTheKeyIsDisabled() throws {
        keys.root("lambda:UpdateFunctionConfiguration", "'FunctionName':'deployed','LoggingConfig':{'LogGroup':'g'}")
        let group = try #require(ARN(scene.arn))
        let write = { (text: String) -> String? in
            let line = "{'Time':\(scene.now),'Text':'\(text)'}"
            let fields = "'FunctionName':'deployed','Stream':'w','Now':\(scene.now),'Lines':[\(line)]"
            let problem = keys.root("lambda:WriteFunctionOutput", fields)["Problem"]?.string
            scene.base.router.context.logs?.write(to: group, from: scene.base.arn("pipes", "pipe/p")) {
                ["text": .string(text)]
            }
            scene.wait(1)
            return problem
        }
        keys.kms("DisableKey")
        #expect(write("lost")?.contains("is disabled") == true)
        keys.kms("EnableKey")
        #expect(write("kept") == nil)
        #expect(scene.messages() == ["kept", #"{"text":"kept"}"#])
    }

    @Test func aPipeKeepsItsMessagesWhileTheKeyIsDisabled() {
        let pipe = PipeScene()
        let scene = LogScene(pipe.base)
        pipe.base.api.encrypt()
        let key = pipe.base.root("kms:CreateKey", "")["KeyMetadata"]?.object?["Arn"]?.string ?? ""
        scene.call("AssociateKmsKey", "'kmsKeyId':'\(key)'")
        pipe.create(
            "'Target':'\(scene.arn)',\(PipeScene.template("<$.body>", "'CloudWatchLogsParameters':{'LogStreamName':'s'}"))"
        )
        pipe.base.root("kms:DisableKey", "'KeyId':'\(key)'")
        pipe.send("one")
        #expect(pipe.left.reduce(0, +) == 1)
        pipe.base.root("kms:EnableKey", "'KeyId':'\(key)'")
        scene.wait(60)
        #expect(scene.messages() == ["one"])
    }
}
