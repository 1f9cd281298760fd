import EventModel
import PeerProtocol
import Testing

/// The organizations in the header of a frame, which earlier releases skip.
@Suite struct OrganizationFieldTests {
    private func organizations(_ places: [String: OrganizationPlace]) throws -> [AccountID: OrganizationPlace] {
        var found: [AccountID: OrganizationPlace] = [:]
        for (account, place) in places { found[try FrameSamples.account(account)] = place }
        return found
    }

    @Test func organizationsAreReadAsTheyWereWritten() throws {
        let stated = try organizations([
            "111122223333": OrganizationPlace(id: "o-1", paths: ["o-1/r-1/", "o-1/r-1/ou-1/"]),
            "444455556666": OrganizationPlace(id: "o-2"),
        ])
        let entries = [try FrameSamples.entry()]
        let frame = try ForwardFrame(decoding: ForwardFrame.encode(entries, origin: 1, organizations: stated))
        #expect(frame.organizations == stated)
        #expect(frame.items == entries.map { .entry($0) })
        #expect(try ForwardFrame(decoding: ForwardFrame.encode(entries, origin: 1)).organizations.isEmpty)
    }

    /// The layout is part of the protocol: the tag, the length, the number of the account, and the texts.
    @Test func theBytesAreFixed() throws {
        let stated = try organizations(["111122223333": OrganizationPlace(id: "o-1", paths: ["o-1/r/"])])
        let bytes = ForwardFrame.encode([try FrameSamples.entry()], origin: 1, organizations: stated)
        let text = Array("o-1\no-1/r/".utf8)
        #expect(Array(bytes[14..<21]) == [0, 23, 128, 0, 0, 0, 18])
        #expect(Array(bytes[21..<39]) == [0, 0, 0, 0x19, 0xDF, 0x66, 0x90, 0xE5] + text)
    }

    /// Swift considers some different texts equal, and a policy could then take one organization for another.
    @Test(arguments: ["", "o 1", "o-1\n", "o-\u{212A}", "o-1/r-1", String(repeating: "x", count: 2_100)])
    func whatIsNoOrganizationIsNotSent(_ id: String) throws {
        let stated = try organizations([
            "111122223333": OrganizationPlace(id: id), "444455556666": OrganizationPlace(id: "o-2"),
        ])
        let bytes = ForwardFrame.encode([try FrameSamples.entry()], origin: 1, organizations: stated)
        let frame = try ForwardFrame(decoding: bytes)
        #expect(frame.organizations.values.map(\.id) == ["o-2"])
    }

    @Test func aFieldThatCannotBeReadHarmsNoEvent() throws {
        let stated = try organizations(["111122223333": OrganizationPlace(id: "o-1")])
        var bytes = ForwardFrame.encode([try FrameSamples.entry()], origin: 1, organizations: stated)
        bytes[29] = 0
        let frame = try ForwardFrame(decoding: bytes)
        let entry = try FrameSamples.entry()
        #expect(frame.organizations.isEmpty && frame.items == [.entry(entry)])
    }

    @Test func moreThanAHeaderHoldsIsLeftOut() throws {
        var stated: [AccountID: OrganizationPlace] = [:]
        for number in 0..<100 as Range<UInt64> {
            let account = try #require(AccountID(number: number))
            stated[account] = OrganizationPlace(id: "o-1", paths: [String(repeating: "x", count: 1_900)])
        }
        let bytes = ForwardFrame.encode([try FrameSamples.entry()], origin: 1, organizations: stated)
        let frame = try ForwardFrame(decoding: bytes)
        #expect((30..<40).contains(frame.organizations.count) && frame.items.count == 1)
    }
}
