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

    @Test(arguments: [
        ("the name lookup timed out after 30.0 seconds", "the name lookup failed"),
        ("the TCP handshake with the proxy timed out after 10.0 seconds", "the proxy opened no tunnel"),
        ("the TLS handshake has not finished in time", "the TLS handshake timed out"),
        ("connection refused", "the connection was refused"),
    ])
    func tenantsLearnTheStepThatFailed(words: String, cause: String) {
        let failure = ForwardFailure(PeerLinkError(.unreachable, "cannot connect to east.internal:7443: \(words)"))
        #expect(failure.message == "No connection to the other cell could be made: \(cause).")
    }
}
