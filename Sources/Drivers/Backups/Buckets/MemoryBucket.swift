import Synchronization

/// A bucket in memory, with faults that a test chooses.
package final class MemoryBucket: Bucket {
    package enum Call: Equatable, Sendable {
        case put(String)
        case get(String)
        case list(prefix: String)
        case delete(String)
    }

    package enum Fault: CaseIterable, Sendable {
        /// The call fails temporarily, without an effect.
        case unavailable
        /// The call has its effect, and then fails temporarily.
        case lostResponse
        /// The call fails permanently, without an effect.
        case denied
    }

    private struct State {
        var objects: [String: [UInt8]] = [:]
        var archived: Set<String> = []
        var locked: Set<String> = []
        var calls: [Call] = []
        var overwritten: [String] = []
        var faults: @Sendable (Call) -> Fault? = { _ in nil }
    }

    private let state: Mutex<State> = Mutex(State())
    private let pageSize: Int

    package init(pageSize: Int = 1000) { self.pageSize = pageSize }

    /// The content, which a test can read and damage without a call.
    package var objects: [String: [UInt8]] {
        get { state.withLock { $0.objects } }
        set { state.withLock { $0.objects = newValue } }
    }

    /// The objects that are listed and cannot be read, until they are stored again.
    package var archived: Set<String> {
        get { state.withLock { $0.archived } }
        set { state.withLock { $0.archived = newValue } }
    }

    /// The objects that cannot be deleted.
    package var locked: Set<String> {
        get { state.withLock { $0.locked } }
        set { state.withLock { $0.locked = newValue } }
    }

    /// Every call so far, including those that failed.
    package var calls: [Call] { state.withLock { $0.calls } }

    /// The names under which a writer has replaced other content, which it must never do.
    package var overwritten: [String] { state.withLock { $0.overwritten } }

    /// Decides about each later call before its effect. The closure may block, and may use the bucket.
    package func setFaults(_ faults: @escaping @Sendable (Call) -> Fault?) { state.withLock { $0.faults = faults } }

    package func put(_ name: String, _ content: [UInt8]) throws(BucketFailure) {
        try BucketLimits.check(name, bytes: content.count)
        try perform(.put(name)) { state in
            state.archived.remove(name)
            if let former = state.objects.updateValue(content, forKey: name), former != content {
                state.overwritten.append(name)
            }
        }
    }

    package func get(_ name: String) throws(BucketFailure) -> [UInt8]? {
        try BucketLimits.check(name)
        let content: [UInt8]? = try perform(.get(name)) { $0.objects[name] }
        if content != nil, archived.contains(name) { throw BucketFailure("\(name) is archived", cause: .archived) }
        return content
    }

    package func page(prefix: String, after: String?, continuation: String?) throws(BucketFailure) -> BucketPage {
        try BucketLimits.check(prefix: prefix)
        let start = continuation ?? after ?? ""
        let all = try perform(.list(prefix: prefix)) {
            $0.objects.filter { $0.key.hasPrefix(prefix) && $0.key > start }
        }
        let archived: Set<String> = archived
        let entries = all.sorted { $0.key < $1.key }.prefix(pageSize).map {
            BucketEntry(name: $0.key, size: $0.value.count, isArchived: archived.contains($0.key))
        }
        return BucketPage(entries: entries, continuation: all.count > pageSize ? entries.last?.name : nil)
    }

    package func delete(_ name: String) throws(BucketFailure) {
        try BucketLimits.check(name)
        if locked.contains(name) { throw BucketFailure("\(name) is locked", cause: .locked) }
        try perform(.delete(name)) { $0.objects[name] = nil }
    }

    private func perform<Value: Sendable>(_ call: Call, _ effect: (inout State) -> Value) throws(BucketFailure) -> Value
    {
        let faults = state.withLock { state in
            state.calls.append(call)
            return state.faults
        }
        let fault = faults(call)
        if fault == .unavailable { throw BucketFailure("the bucket is unavailable", isTemporary: true) }
        if fault == .denied { throw BucketFailure("the bucket denies access") }
        let value = state.withLock { effect(&$0) }
        if fault == .lostResponse { throw BucketFailure("the response was lost", isTemporary: true) }
        return value
    }
}
