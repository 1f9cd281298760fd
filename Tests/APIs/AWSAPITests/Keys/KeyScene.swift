import AWSWire
import Encryption
import EventModel
import KeyManagement
import MemoryPorts
import Router
import ServiceKit
import Testing

/// A ``DenyScene`` with an encrypted store and one key.
struct KeyScene {
    let base: DenyScene
    private(set) var key = ""

    init(isStrict: Bool = false) {
        base = DenyScene(isStrict: isStrict)
        base.api.encrypt()
        pass(seconds: 5)
        key = newKey()
    }

    @discardableResult func root(_ name: String, _ fields: String) -> JSONObject { base.root(name, fields) }

    func newKey() -> String { root("kms:CreateKey", "")["KeyMetadata"]?.object?["Arn"]?.string ?? "" }

    @discardableResult func kms(_ name: String, _ fields: String = "'_':0") -> JSONObject {
        root("kms:\(name)", "'KeyId':'\(key)',\(fields)")
    }

    /// The error code of a call; empty on success.
    func code(_ name: String, _ fields: String, asRoot: Bool = true) -> String {
        var code = "no response"
        base.begin(name, fields, asRoot: asRoot) {
            if case .failure(let error) = $0 { code = error.kind.shape } else { code = "" }
        }
        base.api.shard.advance(by: .milliseconds(20))
        return code
    }

    /// The field `Policy` with statements that allow, given by their other fields.
    static func policy(_ statements: String...) -> String {
        let list = statements.map { "{'Effect':'Allow','Resource':'*',\($0)}" }.joined(separator: ",")
        return "'Policy':'" + "{'Version':'2012-10-17','Statement':[\(list)]}".replacing("'", with: #"\'"#) + "'"
    }

    static let owner = "'Principal':{'AWS':'\(DenyScene.account)'},'Action':'kms:*'"

    func pass(seconds: Int) { base.api.shard.advance(by: .seconds(seconds)) }

    /// Deletes the key without the waiting period.
    func deleteKey() {
        kms("ScheduleKeyDeletion")
        edit { $0.state = .pendingDeletion(base.router.now) }
        pass(seconds: 125)
    }

    func edit(_ change: @escaping (inout ManagedKey) -> Void) {
        let keys = base.router.keys.keys
        let address = keys.key(String(key.suffix(36)), of: base.api.accounts[0], region: base.region)
        keys.put(address) { current throws(ResourceError) in
            guard var key = current else { throw .notFound(address) }
            change(&key)
            return key
        } completion: {
            #expect((try? $0.get()) != nil)
        }
        base.api.shard.run()
    }

    /// Puts an event, and returns the error code of its entry.
    @discardableResult func put(to bus: String = "default") -> String? {
        let output = root("events:PutEvents", "'Entries':[{\(DenyScene.event),'EventBusName':'\(bus)'}]")
        return output["Entries"]?.array?.first?.object?["ErrorCode"]?.string
    }

    /// The fields of a target that would give up after one attempt or one minute.
    func impatient(_ arn: String) -> String {
        "'Arn':'\(arn)','RoleArn':'\(base.role)','DeadLetterConfig':{'Arn':'\(base.arn("sqs", "dead"))'},"
            + "'RetryPolicy':{'MaximumRetryAttempts':0,'MaximumEventAgeInSeconds':60}"
    }

    func route(from bus: String = "default", to arn: String) {
        root("events:PutTargets", "'Rule':'r','EventBusName':'\(bus)','Targets':[{'Id':'t',\(impatient(arn))}]")
    }

    func bindQueue(_ name: String = "K", to identifier: String) {
        root("sqs:SetQueueAttributes", "'QueueUrl':'\(name)','Attributes':{'KmsMasterKeyId':'\(identifier)'}")
    }

    func bindBus(to identifier: String) {
        root("events:UpdateEventBus", "'Name':'b','KmsKeyIdentifier':'\(identifier)'")
    }
}
