import Glibc

// A signal handler may do little, so the handler only remembers the signal.
private nonisolated(unsafe) var wasHungUp: sig_atomic_t = 0

/// The hang-ups that a node gets before it can read its files again. Without this, they would end the process.
///
/// SIGTERM and SIGINT end a process that does not serve yet at once. Opening a large store takes long, and may end at any moment. The
/// first process of a container gets these signals only if it has handlers for them.
package enum EarlySignals {
    /// Remembers hang-ups from now on if the process is to be a node. Call it first.
    ///
    /// Whoever traps the signal later replaces the handler, and must ask here what came before.
    package static func remember(_ arguments: [String] = CommandLine.arguments) {
        guard arguments.dropFirst().first == "serve" else { return }
        wasHungUp = 0
        signal(SIGHUP) { _ in wasHungUp = 1 }
        guard getpid() == 1 else { return }
        for number in [SIGTERM, SIGINT] { signal(number) { _exit(128 + $0) } }
    }

    /// Whether the node was to read its files again.
    package static var askForReload: Bool { wasHungUp != 0 }
}
