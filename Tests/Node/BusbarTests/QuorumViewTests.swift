import AdminAPI
import SansIO
import Testing

@testable import busbar

extension QuorumView {
    /// A letter for each member, which is named by its place: `v` is sound, `t` in trouble, `d` drained, and `j` joining.
    init(_ letters: String, node: String = "0", leader: String? = "0") {
        let members = letters.enumerated().map { place, letter in
            Member(
                name: "\(place)",
                votes: letter != "j",
                trouble: letter == "t" ? "is behind" : nil,
                drained: letter == "d"
            )
        }
        self.init(node: node, leader: leader, members: members)
    }
}

@Suite struct QuorumViewTests {
    /// Whether the last member may restart, and whether it may leave for maintenance.
    @Test(arguments: [
        ("v", true, false), ("vv", true, false), ("vt", true, false), ("tv", false, false), ("dv", false, false),
        ("vvv", true, true), ("vvt", true, true), ("vvd", true, true), ("vtv", false, false), ("vdv", false, false),
        ("vtt", false, false), ("vjv", true, false), ("vvj", true, true), ("vvvv", true, true), ("vvtv", false, false),
        ("vvvtv", true, true), ("vvtdv", false, false), ("vvvtt", true, true), ("vtjv", false, false),
    ])
    func theOthersMustBeAQuorum(letters: String, restarts: Bool, leaves: Bool) {
        let view = QuorumView(letters)
        let name = "\(letters.count - 1)"
        #expect((view.need(for: name, during: .restart) == nil) == restarts)
        #expect((view.need(for: name, during: .maintenance) == nil) == leaves)
    }

    @Test func onlyTheLeaderCanTell() {
        #expect(QuorumView("vvv", node: "1").need(for: "2", during: .restart) == "no leader responds")
        #expect(QuorumView("vvtdv").need(for: "0", during: .restart) == "2 is behind, and 3 is drained")
    }
}
