import EventModel
import MemoryPorts
import SansIO
import StackCalls
import StackResources
import StackTemplates
import Testing

/// What the types of IAM, Lambda, Logs and KMS refuse, and what they leave to others.
@Suite struct IAMLambdaLogsAndKMSSafetyTests {
    private let send = TypeBench.allowing("sqs:SendMessage")
    private let publish = TypeBench.allowing("events:PutEvents")
    private let managed = "arn:aws:iam::aws:policy/AmazonSQSFullAccess"

    private func role(_ rest: String = "") -> String {
        #"{"RoleName":"x","AssumeRolePolicyDocument":\#(TypeBench.trust)\#(rest)}"#
    }

    private func function(_ code: String, _ rest: String = "") -> String {
        #"{"FunctionName":"x","Role":"$ROLE","Runtime":"python3.12","Handler":"a.b","Code":\#(code)\#(rest)}"#
    }

    private func putOthers(on role: String, _ bench: TypeBench) throws {
        let input = #"{"RoleName":"\#(role)","PolicyName":"p","PolicyDocument":\#(TypeBench.quoted(publish))}"#
        try bench.call(.iam, "PutRolePolicy", input)
    }

    private func hasOthers(on role: String, _ bench: TypeBench) throws -> Bool {
        let output = try bench.call(.iam, "GetRolePolicy", #"{"RoleName":"\#(role)","PolicyName":"p"}"#)
        return output["PolicyDocument"]?.string?.contains("events:PutEvents") == true
    }

    @Test func whatCannotWorkIsRefusedBeforeAnyChange() throws {
        let scene = try TypeBench.furnished("KMS::Key").scene
        let twice = #"{"PolicyName":"a","PolicyDocument":\#(send)},{"PolicyName":"A","PolicyDocument":\#(send)}"#
        let weights = #"{"AdditionalVersionWeights":[{"FunctionVersion":"1","FunctionWeight":"nan"}]}"#
        let rows: [[String]] = [
            [
                "IAM::Role", role(#","ManagedPolicyArns":["arn:aws:iam::aws:policy/None"]"#),
                "does not have the managed",
            ],
            ["IAM::Role", role(#","Policies":[\#(twice)]"#), "the same PolicyName"],
            ["IAM::Policy", #"{"PolicyName":"p","PolicyDocument":\#(send),"Roles":[]}"#, "at least one"],
            ["IAM::Policy", #"{"PolicyName":"p","PolicyDocument":\#(send),"Roles":["!hush"]}"#, "cannot be a secret"],
            ["Lambda::Function", function(#"{"S3Bucket":"b","S3Key":"k"}"#), "from S3"],
            ["Lambda::Function", function(#"{"ZipFile":"a","ImageUri":"b"}"#), "from an image"],
            ["Lambda::Function", function(#""three""#), "three does not exist"],
            ["Lambda::Function", function(#""!hush""#), "cannot be a secret"],
            ["Lambda::Function", function(#""one""#).replacing("python3.12", with: "java21"), "only the runtimes"],
            ["Lambda::Function", function(#""one""#, #","Layers":["a"]"#), "Layers"],
            [
                "Lambda::Function", function(#""one""#, #","LoggingConfig":{"SystemLogLevel":"WARN"}"#),
                "LogFormat JSON",
            ],
            ["Lambda::EventSourceMapping", #"{"FunctionName":"f","EventSourceArn":"$EVENTS:x"}"#, "ARN of a queue"],
            [
                "Lambda::Alias", #"{"Name":"a","FunctionName":"f","FunctionVersion":"2","RoutingConfig":\#(weights)}"#,
                "from 0.0 to 1.0",
            ],
            ["Logs::LogGroup", #"{"RetentionInDays":2}"#, "must be one of 1, 3"],
            ["KMS::Key", #"{"RotationPeriodInDays":90}"#, "needs EnableKeyRotation"],
            ["KMS::Key", #"{"KeySpec":"RSA_2048"}"#, "KeySpec"],
            ["KMS::Alias", #"{"AliasName":"x","TargetKeyId":"?"}"#, "must begin with alias/"],
        ]
        for row in rows {
            let bench = try TypeBench(row[0], scene: scene)
            let failure = bench.failure { _ = try bench.prepared(row[1]) }
            #expect(failure.contains(row[2]) && !failure.contains("hush"), "\(row[1]): \(failure)")
        }
        #expect(scene.calls.map(\.operation) == ["GetPolicy"])
    }

    @Test func settingsWithoutEffectAreReported() throws {
        let rest = """
            ,"MemorySize":512,"Architectures":["arm64"],"TracingConfig":{"Mode":"Active"},"EphemeralStorage":{"Size":512}
            """
        let findings = ResourceTypes.named("AWS::Lambda::Function")?.schema.check(
            try TypeBench.value(function("1", rest))
        )
        #expect(findings?.notes.map(\.path) == ["MemorySize", "Architectures", "TracingConfig.Mode"])
    }

    @Test func whatOthersAddToARoleStays() throws {
        let bench = try TypeBench.furnished("IAM::Role")
        let own = try bench.spec(role(#","Policies":[{"PolicyName":"own","PolicyDocument":\#(send)}]"#))
        let (bare, clashing) = (
            try bench.spec(role()), try bench.spec(role(#","Policies":[{"PolicyName":"P","PolicyDocument":\#(send)}]"#))
        )
        try bench.create(own)
        try putOthers(on: "x", bench)
        try bench.call(.iam, "AttachRolePolicy", #"{"RoleName":"x","PolicyArn":"\#(managed)"}"#)
        try bench.call(.iam, "PutRolePermissionsBoundary", #"{"RoleName":"x","PermissionsBoundary":"\#(managed)"}"#)
        #expect(try bench.drift(own) == [])
        let refusal = bench.failure { try bench.delete(own) }
        #expect(refusal.contains("did not add: the policy p, the policy \(managed)."), "\(refusal)")
        #expect(bench.failure { try bench.update(own, to: clashing) }.hasPrefix("conflict"))
        try bench.update(clashing, to: own)
        #expect(try bench.drift(own) == [])
        try bench.update(own, to: bare)
        let left = try bench.live(bare).properties
        #expect(try hasOthers(on: "x", bench) && left["Policies"]?.array?.count == 1)
        #expect(left["ManagedPolicyArns"] == .array([.string(managed)]) && left["PermissionsBoundary"] != nil)
    }

    @Test func anInlinePolicyNeverTakesThePlaceOfAnother() throws {
        var bench = try TypeBench.furnished("IAM::Policy")
        let one = try bench.spec(#"{"PolicyName":"p","PolicyDocument":\#(send),"Roles":["r"]}"#)
        let both = try bench.spec(#"{"PolicyName":"p","PolicyDocument":\#(send),"Roles":["r","r2"]}"#)
        try putOthers(on: "r2", bench)
        #expect(try bench.read(both) != nil && bench.failure { try bench.create(both) }.hasPrefix("conflict"))
        #expect(try bench.read(one) == nil)
        bench.someIdentity = try bench.create(one)
        #expect(bench.failure { try bench.update(one, to: both) }.hasPrefix("conflict"))
        try bench.update(both, to: one)
        // The stack's own copy goes although somebody has changed it.
        try putOthers(on: "r", bench)
        try bench.delete(both)
        #expect(try hasOthers(on: "r2", bench) && bench.read(one) == nil)
    }

    @Test func aRenamedPolicyMayFillItsRole() throws {
        let bench = try TypeBench.furnished("IAM::Role")
        let large = TypeBench.allowing("sqs:" + String(repeating: "a", count: 6_000))
        let specs = try ["a", "b"].map {
            try bench.spec(role(#","Policies":[{"PolicyName":"\#($0)","PolicyDocument":\#(large)}]"#))
        }
        try bench.create(specs[0])
        try bench.update(specs[0], to: specs[1])
        #expect(try bench.drift(specs[1]) == [] && bench.drift(specs[0]) == ["Policies"])
    }

    @Test func aManagedPolicyOutlastsTheLimitOfVersions() throws {
        let bench = try TypeBench.furnished("IAM::ManagedPolicy")
        let specs = try (0..<7).map {
            try bench.spec(#"{"ManagedPolicyName":"x","PolicyDocument":\#(TypeBench.allowing("sqs:A\($0)"))}"#)
        }
        let arn = try bench.create(specs[0]).reference
        let attachment = #"{"RoleName":"r","PolicyArn":"\#(arn)"}"#
        try bench.call(.iam, "AttachRolePolicy", attachment)
        for index in 1..<7 { try bench.update(specs[index - 1], to: specs[index]) }
        let versions = try bench.call(.iam, "ListPolicyVersions", #"{"PolicyArn":"\#(arn)"}"#)["Versions"]?.array
        #expect(versions?.compactMap { $0.object?["VersionId"]?.string } == ["v7", "v6", "v5", "v4", "v3"])
        #expect(bench.failure { try bench.delete(specs[6]) }.contains("an attachment to the role r"))
        try bench.call(.iam, "DetachRolePolicy", attachment)
        try bench.delete(specs[6])
        #expect(try bench.read(specs[6]) == nil)
    }

    @Test func aSpecHasOnlyTheDigestOfItsCode() throws {
        let bench = try TypeBench.furnished("Lambda::Function")
        let digest = try bench.scene.code.archive(ofFile: "index.py", containing: "source").sha256
        #expect(
            try bench.recorded(function(#"{"ZipFile":"source"}"#)).properties["Code"]
                == .object(["Sha256": .string(digest)])
        )
        #expect(try bench.recorded(function(#"{"ZipFile":"!hush"}"#)).properties["Code"] == .object(["Sha256": .null]))
        #expect(try bench.prepared(function(#"{"ZipFile":"?"}"#))["Code"]?.isKnown == false)
    }

    /// Each `TypeBench` is a command that has only the code which it has packed itself.
    @Test(arguments: ["download", "version", "denied"]) func aRollbackGetsTheFormerCode(from source: String) throws {
        let first = try TypeBench.furnished("Lambda::Function")
        // The download has two parts.
        first.scene.code.files["one"] = String(repeating: "1", count: source == "download" ? 270_000 : 1)
        let old = try first.spec(function(#""one""#))
        try first.create(old)
        if source == "version" { try first.call(.lambda, "PublishVersion", #"{"FunctionName":"x"}"#) }
        var command = try TypeBench("Lambda::Function", scene: first.scene)
        let new = try command.spec(function(#""two""#, #","Timeout":5"#))
        var site = command.site()
        if source == "denied" { site.caller = WithoutDownloads(site.caller) }
        _ = try command.type.update(try command.live(old), from: old, to: new, at: site)
        #expect(try command.drift(new) == [])
        if source == "version" { command = try TypeBench("Lambda::Function", scene: first.scene) }
        let failure = command.failure { try command.update(new, to: old) }
        #expect(source == "denied" ? failure.contains("lambda:RunFunction") : failure.isEmpty, "\(failure)")
        #expect(try command.drift(source == "denied" ? new : old) == [])
    }

    private final class WithoutDownloads: AWSCaller {
        private let caller: any AWSCaller

        init(_ caller: any AWSCaller) { self.caller = caller }

        func call(_ service: StackService, _ operation: String, _ input: JSONObject) throws(CallFailure) -> JSONObject {
            guard operation != "GetCodePart" else { throw CallFailure(.denied, "no") }
            return try caller.call(service, operation, input)
        }
    }

    @Test func everyVersionHasANumberOfItsOwn() throws {
        let bench = try TypeBench.furnished("Lambda::Version")
        let first = try bench.spec(#"{"FunctionName":"f"}"#)
        let second = ResourceSpec(owner: "stack/Other", properties: first.properties)
        let identities = [try bench.create(first), try bench.create(second), try bench.create(second)]
        #expect(identities.map { $0.attributes["Version"] } == ["3", "4", "4"])
        #expect(try bench.read(first) == nil && bench.read(first, identities[0])?.mark == .owner(first.owner))
        #expect(try bench.read(first, identities[1])?.mark == .absent)
        #expect(try bench.call(.lambda, "GetFunctionConfiguration", #"{"FunctionName":"f"}"#)["Description"] == "")
    }

    @Test func aPermissionMakesNoFunction() throws {
        let bench = try TypeBench.furnished("Lambda::Permission")
        let spec = try bench.spec(#"{"Id":"x","FunctionName":"none","Action":"lambda:*","Principal":"444455556666"}"#)
        #expect(bench.failure { try bench.create(spec) }.hasPrefix("missing"))
        #expect(try bench.call(.lambda, "ListFunctions", "{}")["Functions"]?.array?.count == 1)
    }

    @Test func aMappingIsFoundAfterItsFunctionHasChanged() throws {
        var bench = try TypeBench.furnished("Lambda::EventSourceMapping")
        let specs = try ["f", "f:live"].map {
            try bench.spec(#"{"EventSourceArn":"$QUEUE:q","FunctionName":"\#($0)"}"#)
        }
        bench.someIdentity = try bench.create(specs[0])
        try bench.update(specs[0], to: specs[1])
        #expect(try bench.drift(specs[0]) == ["FunctionName"] && bench.drift(specs[1]) == [])
    }

    @Test func logEventsCountAsContentsAtOnce() throws {
        let groups = try TypeBench.furnished("Logs::LogGroup")
        let streams = try TypeBench("Logs::LogStream", scene: groups.scene)
        let (group, stream) = (
            try groups.spec(#"{"LogGroupName":"g"}"#), try streams.spec(#"{"LogGroupName":"g","LogStreamName":"b"}"#)
        )
        func contents() throws -> [Bool] {
            [
                try groups.type.contents(of: groups.live(group), at: groups.site()) != nil,
                try streams.type.contents(of: streams.live(stream), at: streams.site()) != nil,
            ]
        }
        for name in ["a", "bb"] {
            try groups.call(.logs, "CreateLogStream", #"{"logGroupName":"g","logStreamName":"\#(name)"}"#)
        }
        #expect(try streams.read(stream) == nil && groups.live(group).mark == .absent)
        try streams.create(stream)
        #expect(try contents() == [false, false])
        let events = #"[{"timestamp":\#(groups.scene.shard.now.milliseconds),"message":"m"}]"#
        try groups.call(.logs, "PutLogEvents", #"{"logGroupName":"g","logStreamName":"b","logEvents":\#(events)}"#)
        #expect(try contents() == [true, true])
    }

    @Test func aKeyIsOnlyScheduledForDeletion() throws {
        let bench = try TypeBench.furnished("KMS::Key")
        _ = try bench.newKey()
        let spec = try bench.spec(#"{"PendingWindowInDays":7}"#)
        let identity = try bench.create(spec)
        #expect(try bench.type.contents(of: bench.live(spec), at: bench.site()) != nil)
        try bench.delete(spec)
        #expect(try bench.read(spec, identity) == nil)
        let key = try bench.call(.kms, "DescribeKey", #"{"KeyId":"\#(identity.reference)"}"#)["KeyMetadata"]?.object
        let wait = (key?["DeletionDate"]?.double ?? 0) - (key?["CreationDate"]?.double ?? 0)
        #expect(Int(wait + 60) / 86_400 == 7)
    }
}
