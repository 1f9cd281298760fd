import EventModel
import Queues
import StorePorts

/// The names of the queues, targets, archives and log groups in a store, for the report of a repair.
package struct CatalogNames {
    private var queues: [UInt64: StoredQueue] = [:]
    private var names: [StorePlace: String] = [:]

    package init() {}

    package mutating func add(_ entry: ConfigurationEntry) {
        if let stored = StoredQueue(entry) {
            queues[stored.queue.number] = stored
            names[.queue(stored.queue.number)] = "\(stored.queue.arn)"
            return
        }
        let path = entry.key.split(separator: "/")
        var object: JSONObject { (try? JSONValue(parsing: entry.value))?.object ?? [:] }
        switch (path.first, path.count) {
        case ("target", 2):
            guard let number = UInt64(path[1]) else { return }
            let revision = object
            let field = { (name: String) in revision[name]?.string ?? "?" }
            let target = revision["target"]?.object?["arn"]?.string ?? "?"
            names[.target(number)] =
                "target \(target) of \(field("bus"))/\(field("rule")) in account \(field("account")), \(field("region"))"
        case ("archive", 4):
            guard let number = object["number"]?.integer.flatMap({ UInt64(exactly: $0) }) else { return }
            names[.archive(number)] = "arn:aws:events:\(path[1]):\(path[2]):archive/\(path[3])"
        case ("log-events", 4):
            guard let number = object["number"]?.string.flatMap({ UInt64($0) }) else { return }
            names[.archive(number)] = "a log group in account \(path[2]), \(path[1])"
        case ("retained-log", 4):
            guard let number = object["number"]?.string.flatMap({ UInt64($0) }) else { return }
            names[.archive(number)] = object["bus"]?.string
        case ("peer", 2) where path[1] == "window":
            guard let number = UInt64(String(decoding: entry.value, as: UTF8.self)) else { return }
            names[.target(number)] = "the duplicate window, which holds no events"
        default: break
        }
    }

    package func name(of place: StorePlace) -> String? { names[place] }

    package func group(of content: [UInt8], in queue: UInt64) -> MessageGroup? { queues[queue]?.group(of: content) }
}
