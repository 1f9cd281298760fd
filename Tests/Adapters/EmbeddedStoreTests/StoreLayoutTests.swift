import StorePorts
import Testing

@testable import EmbeddedStore

@Suite struct StoreLayoutTests {
    /// Never edit a row. A new layout gets a new format number and a fixture (docs/internals/store-formats.md).
    private static let layouts = [
        1: "journal 1, log 5, changes 1 [1, 2, 3, 4, 5], "
            + "tables default due parked payload line visible age message content configuration archive",
        2: "journal 1, log 6, changes 1 [1, 2, 3, 4, 5], "
            + "tables default due parked payload line visible age message content configuration archive",
        3: "journal 1, log 7, changes 1 [1, 2, 3, 4, 5], "
            + "tables default due parked payload line visible age message content configuration archive",
        4: "journal 1, log 8, changes 1 [1, 2, 3, 4, 5], "
            + "tables default due parked payload line visible age message content configuration archive",
        5: "journal 1, log 9, changes 1 [1, 2, 3, 4, 5], "
            + "tables default due parked payload line visible age message content configuration archive",
        6: "journal 1, log 10, changes 1 [1, 2, 3, 4, 5], "
            + "tables default due parked payload line visible age message content configuration archive",
        7: "journal 1, log 11, changes 1 [1, 2, 3, 4, 5], "
            + "tables default due parked payload line visible age message content configuration archive",
        8: "journal 1, log 12, changes 1 [1, 2, 3, 4, 5], "
            + "tables default due parked payload line visible age message content configuration archive",
    ]

    @Test func aFormatNumberNamesOneLayout() {
        let layout =
            "journal \(JournalFormat.version), log \(StoreMark.newestFormat), "
            + "changes \(ChangeKind.version) \(ChangeKind.allCases.map(\.rawValue)), "
            + "tables \(RowFamily.allCases.map(\.name).joined(separator: " "))"
        #expect(layout == Self.layouts[StoreFormat.current], "the layout has changed: raise StoreFormat.current")
    }
}
