import Dispatch
import Foundation
import Synchronization

/// An access key in a file of AWS's tools, such as `~/.aws/credentials`. The file is read again from time to time, because
/// temporary credentials expire, and whoever renews them replaces the whole file.
package final class CredentialsFile: Sendable {
    private let place: NodeConfiguration.Service.CredentialsPlace
    private let state: Mutex<NodeConfiguration.Service.Credentials>
    /// Held while the file is read, so that an earlier look never replaces what a later one has found.
    private let looking = Mutex(())

    /// Starts with what the file contained when the configuration was read.
    package init(
        _ place: NodeConfiguration.Service.CredentialsPlace,
        _ credentials: NodeConfiguration.Service.Credentials
    ) {
        self.place = place
        state = Mutex(credentials)
        poll()
    }

    /// The last complete access key in the file.
    package var credentials: NodeConfiguration.Service.Credentials { state.withLock { $0 } }

    /// Reads the file every second, also without requests, so that the first one after a pause has the current key. This happens on
    /// another thread, because a disk may hang.
    private func poll() {
        DispatchQueue.global().asyncAfter(deadline: .now() + .seconds(1)) { [weak self] in
            self?.look()
            self?.poll()
        }
    }

    /// Reads the file. If there is no complete access key in it, the former one stays.
    package func look() {
        looking.withLock { _ in
            guard let found = try? place.read().get() else { return }
            state.withLock { $0 = found }
        }
    }
}

extension NodeConfiguration.Service {
    /// Where a file of AWS's tools has an access key.
    package struct CredentialsPlace: Equatable, Sendable {
        var file: String
        var profile: String

        struct Missing: Error {
            /// A text that follows the name of the key in the configuration.
            let text: String
        }

        func read() -> Result<Credentials, Missing> {
            let profiles: ProfileFile
            do {
                // Version 0.1.0 accepts such files, and a node must start after its upgrade.
                profiles = try ProfileFile(try TextFile.read(file, limit: .configuration), isLenient: true)
            } catch {
                return .failure(Missing(text: "names a file that cannot be read: \(file.unreadable("\(error)"))"))
            }
            guard let key = ProfileFile.AccessKey(profiles.section(profile)) else {
                let needed = "aws_access_key_id and aws_secret_access_key"
                return .failure(Missing(text: "needs \(needed) in the section [\(profile)] of \(file)"))
            }
            return .success(Credentials(id: key.id, secret: key.secret, sessionToken: key.sessionToken, place: self))
        }
    }
}
