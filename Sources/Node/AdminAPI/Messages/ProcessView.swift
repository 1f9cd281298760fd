import Glibc
import NodeSettings
import NodeSupport
import SansIO
import TLS

/// What a node runs with. `busbar cell restart` compares it with what the node would run with after a restart.
package struct ProcessView: AdminView, Equatable {
    /// The node that has responded.
    package var node: String
    /// The size and the modification time of the program. They also tell builds of one version apart.
    package var program: String
    /// A digest of the settings in the configuration file.
    package var configuration: String

    /// Describes this process, as the node of a configuration.
    package init(_ configuration: NodeConfiguration) throws {
        var status: stat = stat()
        // The link leads to the running program, even after an upgrade has replaced the file.
        guard stat("/proc/self/exe", &status) == 0 else {
            throw AdminRefusal("the program cannot be identified without /proc", status: 409)
        }
        let lines: [String] = configuration.settings.values.map { "\($0.key) \($0.value)\n" }.sorted()
        node = configuration.node
        program = "\(status.st_size) \(status.st_mtim.tv_sec)"
        self.configuration = Hexadecimal.text(Array(OpenSSLDigest.sha256(Array(lines.joined().utf8)).prefix(16)))
    }
}
