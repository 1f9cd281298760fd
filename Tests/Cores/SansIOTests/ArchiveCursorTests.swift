import StorePorts
import Testing

/// Cursors come back from outside as texts.
@Suite struct ArchiveCursorTests {
    @Test func aCursorIsReadFromItsText() {
        let cursor = ArchiveCursor(minute: 29_000_000, day: 20_000, sequence: .max)
        #expect(ArchiveCursor(cursor.description) == cursor)
    }

    /// A walk through an archive counts on from these numbers.
    @Test(arguments: ["", "1.2", "1.2.3.4", "9223372036854775807.1.1", "1.-9223372036854775808.1", "1.1.-1"])
    func otherTextsAreRefused(text: String) {
        #expect(ArchiveCursor(text) == nil)
    }
}
