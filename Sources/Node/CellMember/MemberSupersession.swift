import NodeSettings
import NodeSupport
import SansIO
import TLS

/// Takes the news of another member that their cell is superseded.
///
/// The store decides, because a machine of the former cell may have joined the promoted one at the same address.
struct MemberSupersession {
    let setup: CellSetup
    let standby: StandbyThread

    /// Responds with 204 if the news does not concern this member, and with 503 while it cannot tell.
    func take(_ body: [UInt8], _ reply: any HTTPReply) {
        guard let successor = CellSuccession(bytes: body) else { return reply.send(HTTPResponse(status: 400)) }
        guard let own = standby.incarnation else { return reply.send(HTTPResponse(status: 503)) }
        guard successor.incarnation > own else { return reply.send(HTTPResponse(status: 204)) }
        // The node must stop even if its disk fails.
        try? CellDirectory.noteStandby(in: setup.configuration.dataDirectory)
        Superseded(by: successor).enter(in: setup.configuration.dataDirectory, log: setup.log)
    }
}
