import AWSWire
import EventModel
import MemoryPorts
import SansIO
import Testing

/// A ``KeyScene`` whose deliveries to the missing queue `late` become letters. Calls are alice's.
struct LetterScene {
    static let operations = [
        "GetDeadLetterCauses", "PeekDeadLetters", "ExportDeadLetters", "TestRedrive", "RedriveDeadLetters",
        "SendDeadLetters", "PurgeDeadLetters",
    ]

    let keys = KeyScene()
    var base: DenyScene { keys.base }
    var toQueue: String { ",'to':'\(base.arn("sqs", "K"))'" }
    var toBus: String { ",'to':'\(base.arn("events", "event-bus/default"))'" }

    func failRule(_ count: Int = 1, detail: String = #"{\'card\':4111.10}"#, target: String = "") {
        base.root(
            "events:PutTargets",
            "'Rule':'r','EventBusName':'b','Targets':[{'Id':'t','Arn':'\(base.arn("sqs", "late"))'\(target)}]"
        )
        let entry =
            "'EventBusName':'b','Source':'s','DetailType':'t','Time':1000,'Resources':['x'],'Detail':'\(detail)'"
        for _ in 0..<count { base.root("events:PutEvents", "'Entries':[{\(entry)}]") }
        keys.pass(seconds: 1)
    }

    func failSchedule(_ name: String, fields: String = "") {
        let target = #"'Arn':'\#(base.arn("sqs", "late"))','RoleArn':'\#(base.role)','Input':'{\'of\':\'\#(name)\'}'"#
        let timing = DenyScene.timing.replacing("rate(1 minute)", with: "at(1971-01-01T00:00:00)")
        base.root("scheduler:CreateSchedule", "'Name':'\(name)',\(timing),'Target':{\(target)}\(fields)")
        keys.pass(seconds: 61)
    }

    func call(_ operation: String, _ fields: String = "", on queue: String = "kept:bus/b") throws -> JSONObject {
        var result: APIResult?
        base.begin("inspect:\(operation)", "'queue':'\(queue)'\(fields)", asRoot: false) { result = $0 }
        keys.pass(seconds: 1)
        return try #require(result).get() ?? [:]
    }

    /// Why a call has failed or has left a letter; empty if it has done neither.
    func refusal(_ operation: String, _ fields: String = "", on queue: String = "kept:bus/b") -> String {
        do {
            let groups = try call(operation, fields, on: queue)["groups"]?.array ?? []
            return groups.compactMap { $0.object?["obstacle"]?.string }.joined()
        } catch { return (error as? AWSError)?.message ?? "\(error)" }
    }

    func letters(in queue: String = "kept:bus/b") -> [JSONObject] {
        base.root("inspect:ExportDeadLetters", "'queue':'\(queue)'")["letters"]?.array?.compactMap(\.object) ?? []
    }

    func bodies(_ queue: String = "K") -> [String] {
        let output = base.root("sqs:ReceiveMessage", "'QueueUrl':'\(queue)','MaxNumberOfMessages':10")
        return (output["Messages"]?.array ?? []).compactMap { $0.object?["Body"]?.string }
    }

    func listed(_ field: String = "keptQueues") throws -> [String] {
        let output = try base.call("inspect:ListDeadLetterQueues", "", asRoot: false).get()
        return (output?[field]?.array ?? []).compactMap { ARN($0.object?["queue"]?.string ?? "")?.resource }
    }
}
