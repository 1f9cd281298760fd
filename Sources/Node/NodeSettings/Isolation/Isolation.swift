import Synchronization

/// Whether this process is the node of a rehearsal. The kernel cuts such a node off from the network, but not from a bucket that is a
/// directory, so whatever opens one asks here.
package enum Isolation {
    private static let state: Atomic<Bool> = Atomic(false)

    package static var isOn: Bool { state.load(ordering: .relaxed) }

    /// It cannot be undone.
    package static func turnOn() { state.store(true, ordering: .relaxed) }
}
