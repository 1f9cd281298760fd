import EventModel
import SansIO
import Testing

@testable import Membership

/// What nodes of earlier releases read and write, to the byte.
@Suite struct MembershipFixedBytesTests {
    private let key = NodeKey(Digest128(high: 0x0101, low: 0x0202))
    private let certificate = CertificateFingerprint(Digest128(high: 0x0303, low: 0x0404))

    private func digits(_ bytes: [UInt8]) -> String {
        bytes.map { String($0 >> 4, radix: 16) + String($0 & 15, radix: 16) }.joined()
    }

    @Test func claim() throws {
        let accounts = [3, 999_999_999_999].compactMap { AccountID(number: $0) }
        let claim = NodeClaim(
            node: key,
            identity: try #require(NodeIdentity(authority: "a.example", cell: "c", node: "n")),
            life: .alive,
            incarnation: 5,
            epoch: 6,
            certificate: certificate,
            description: NodeDescription(
                gossip: NodeEndpoint(host: "g", port: 0x0102),
                peer: NodeEndpoint(host: "p", port: 0x0304),
                role: .edge,
                pressure: 7,
                version: "v",
                accounts: accounts,
                sponsors: [key]
            ),
            endorsement: NodeClaim.Endorsement(previous: certificate, signature: [8]),
            accountList: AccountListName(count: 9, digest: key.digest)
        )
        #expect(
            digits(claim.unsigned(domain: 0x0B0B))
                == "c1010000000000000b0b0000000000000101000000000000020201000000000000000500000000000000060000000000"
                + "000303000000000000040409612e6578616d706c650163016e01670102017003040107017600020000000003e8d4a50f"
                + "ff0100000000000001010000000000000202010000000000000303000000000000040401080100140000000900000000"
                + "000001010000000000000202"
        )
        #expect(key.description == "00000000000001010000000000000202")
    }

    @Test func statements() {
        let suspicion = SuspicionStatement(
            domain: 1,
            subject: key,
            incarnation: 2,
            signer: certificate,
            isVerdict: true
        )
        #expect(
            digits(suspicion.unsigned)
                == "c20100000000000000010000000000000101000000000000020200000000000000020000000000000303000000000000"
                + "040401"
        )
        let attachment = AttachmentStatement(
            domain: 1,
            edge: key,
            certificate: certificate,
            signer: certificate,
            number: 9,
            isAttached: true
        )
        #expect(
            digits(attachment.unsigned)
                == "c30100000000000000010000000000000101000000000000020200000000000003030000000000000404000000000000"
                + "03030000000000000404000000000000000901"
        )
    }

    @Test func messages() {
        var datagram: [UInt8] = []
        MessageHeader(kind: .ack, domain: 1, certificate: certificate, epoch: 2, number: 3, viewSum: 4)
            .append(to: &datagram)
        PingBody(nonce: 5, target: key, incarnation: 6, state: .suspect, isRelayed: true).append(to: &datagram)
        #expect(
            digits(datagram)
                == "010200000000000000010000000000000303000000000000040400000000000000020000000300000000000000040000"
                + "00000000000500000000000001010000000000000202000000000000000681"
        )
        var sync = SyncMessage.begin(.push, domain: 1, viewSum: 2, edgeSum: 3)
        var entries: [UInt8] = []
        SyncMessage.append(.init(key: key, incarnation: 4, certificate: 5, state: .left), to: &entries)
        SyncMessage.append(.digest, entries, to: &sync)
        #expect(
            digits(sync)
                == "0103000000000000000100000000000000020000000000000003050000001d0000000000000101000000000000020200"
                + "000000000000040000000503"
        )
    }
}
