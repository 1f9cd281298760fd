import Foundation
import NodeSettings
import SansIO
import StorePorts

/// Copies the identity file of a single node into its store. Otherwise only checkpoints would have it, and a restore would bring
/// back the keys that were deleted since the last one. Belongs to the shard.
package final class IdentityMirror {
    /// As with a cell's identities, the row is not encrypted, and its secrets are sealed.
    static let row: String = "identity/file"

    private let file: String
    private let store: any StorePort
    private let side: any SidePort
    private let clock: any ClockPort
    /// Of the version that the store has.
    private var fingerprint: [Int] = []

    package init(of file: String, store: any StorePort, side: any SidePort, clock: any ClockPort) {
        (self.file, self.store, self.side, self.clock) = (file, store, side, clock)
    }

    /// Looks at the file each second, until the store closes.
    package func run() {
        side.run { [file, fingerprint] () -> (fingerprint: [Int], text: String?)? in
            var facts = stat()
            guard stat(file, &facts) == 0 else { return nil }
            let found = [
                Int(truncatingIfNeeded: facts.st_ino), facts.st_size, facts.st_ctim.tv_sec, facts.st_ctim.tv_nsec,
            ]
            guard found != fingerprint, let text = try? TextFile.read(file) else { return nil }
            // The node does not use a malformed file either.
            let parsed: IdentityFile? = try? CanonicalJSON.decode(text.utf8)
            return (found, parsed == nil ? nil : text)
        } then: { [self] version in
            guard let version, let text = version.text else {
                fingerprint = version?.fingerprint ?? fingerprint
                return runLater()
            }
            store.configure([ConfigurationChange(key: Self.row, value: Array(text.utf8))]) { [self] result in
                if case .success = result { fingerprint = version.fingerprint }
                if case .failure(let error) = result, error.code == .closed { return }
                runLater()
            }
        }
    }

    private func runLater() { _ = clock.schedule(after: .seconds(1)) { [weak self] in self?.run() } }
}
