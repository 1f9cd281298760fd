import SansIO
import Testing

@testable import Cluster

@Suite struct LinkMessageTests {
    @Test(arguments: ["10.1.2.3", "[fd00::7]", "east.internal"]) func onlyOperatorsSeeAddresses(host: String) {
        let expired = PeerLinkError(.handshake, "TLS with \(host):7443: certificate has expired")
        let errors = [
            expired, PeerLinkError(.timedOut, "\(host):7443 did not respond in time"),
            PeerLinkError(.unreachable, "cannot connect to \(host):7443: no address was found for \(host)"),
        ]
        for error in errors {
            let failure = ForwardFailure(error)
            #expect(!failure.message.contains(host) && failure.description.contains(host))
        }
        #expect(ForwardFailure(expired).message == "TLS with the other node: certificate has expired")
    }
}
