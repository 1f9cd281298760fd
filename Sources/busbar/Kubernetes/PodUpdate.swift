import EventModel
import SansIO

/// Decides which pod of a StatefulSet gets the new revision next (decision 79).
enum PodUpdate {
    struct Pod: Equatable {
        var name: String
        /// Nil if the pod does not exist, or is being deleted.
        var uid: String?
        var revision: String?
        /// Nil unless it is ready.
        var readySince: Timestamp?
    }

    enum Step: Equatable {
        case done
        /// For these pods to be available.
        case wait([String])
        case replace(Pod)
    }

    /// A pod is replaced only while all others are available. So one that is down goes first, and a faulty revision stops at one pod.
    static func step(_ pods: [Pod], revision: String, minimumReady: Duration, now: Timestamp) -> Step {
        let outdated: [Pod] = pods.filter { $0.uid != nil && $0.revision != revision }
        let unavailable: [Pod] = pods.filter { pod in pod.readySince.map { now < $0 + minimumReady } ?? true }
        guard let last = outdated.last else { return unavailable.isEmpty ? .done : .wait(unavailable.map(\.name)) }
        guard let down = unavailable.first else { return .replace(last) }
        return unavailable.count == 1 && outdated.contains(down) ? .replace(down) : .wait(unavailable.map(\.name))
    }
}

extension PodUpdate.Pod {
    /// Reads the API server's object; nil for a pod that does not exist.
    init(name: String, object: JSONObject?) {
        self.init(name: name)
        guard let metadata = object?["metadata"]?.object, metadata["deletionTimestamp"] == nil else { return }
        uid = metadata["uid"]?.string
        revision = metadata["labels"]?.object?["controller-revision-hash"]?.string
        let conditions: [JSONObject] = (object?["status"]?.object?["conditions"]?.array ?? []).compactMap(\.object)
        let ready: JSONObject? = conditions.first { $0["type"]?.string == "Ready" && $0["status"]?.string == "True" }
        readySince = ready?["lastTransitionTime"]?.string.flatMap { Timestamp(rfc3339: $0) }
    }
}
