import CProcess
import Glibc
import NIOCore

/// The network namespace of a worker's deployed code. It begins with only a loopback interface, which is not the host's.
///
/// Bubblewrap creates it, because some systems allow user namespaces to no other program. A shell in it gives it a folder in `/proc`,
/// and ends with this object or this process.
final class NetworkNamespace: Sendable {
    let user: CodeUser
    /// The folder of the shell in `/proc`.
    let process: String
    /// The open namespaces, which other processes join.
    let files: busbar_namespaces
    /// The shell reads from the other end.
    private let lifeline: Int32

    /// Nil if bubblewrap fails. It has then printed the reason.
    init?(bubblewrap: String, user: CodeUser) throws {
        let (own, other): (Int32, Int32) = try Program.socketPair()
        let options: [String] =
            (user.id == 0 ? [] : ["--unshare-user"]) + ["--unshare-net", "--cap-drop", "ALL", "--ro-bind", "/", "/"]
        let command: [String] = [bubblewrap] + options + ["--", "/bin/sh", "-c", "echo $$; read -r _ <&1"]
        let started = Result { try Program.spawn(command, [:], in: "/", as: user, output: [other, STDERR_FILENO]) }
        close(other)
        guard let shell: pid_t = Program.lines(from: own).first.flatMap({ pid_t($0) }) else {
            close(own)
            Program.status(of: try started.get())
            return nil
        }
        self.user = user
        process = "/proc/\(shell)"
        lifeline = own
        files = busbar_namespaces(
            user: user.id == 0 ? -1 : open(process + "/ns/user", O_RDONLY | O_CLOEXEC),
            network: open(process + "/ns/net", O_RDONLY | O_CLOEXEC)
        )
        try Workspace.require(files.network >= 0 && (files.user >= 0 || user.id == 0), "open the code's namespaces")
    }

    deinit {
        for file in [lifeline, files.user, files.network] where file >= 0 { close(file) }
    }

    /// Opens a socket that belongs to the namespace.
    func socket(family: Int32, type: __socket_type, protocol number: Int32 = 0) throws(IOError) -> Int32 {
        let file: Int32 = busbar_open_socket(user.id, user.group, files, family, Int32(type.rawValue), number)
        guard file >= 0 else { throw IOError(errnoCode: -file, reason: "cannot open a socket for the code") }
        return file
    }

    /// Opens a socket at an address of the namespace. One for TCP listens.
    func socket(at address: SocketAddress, type: __socket_type) throws(IOError) -> Int32 {
        let file: Int32 = try socket(family: address.protocol.rawValue, type: type)
        guard address.withSockAddr({ bind(file, $0, socklen_t($1)) }) == 0,
            type != SOCK_STREAM || listen(file, SOMAXCONN) == 0
        else {
            defer { close(file) }
            throw IOError(errnoCode: errno, reason: "cannot listen on \(address) for the code")
        }
        return file
    }
}
