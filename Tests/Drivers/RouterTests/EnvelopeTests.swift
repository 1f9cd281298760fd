import SansIO
import Testing

@testable import Arrivals
@testable import History
@testable import Router

/// Single members of an envelope from a remote cell.
@Suite struct EnvelopeTests {
    @Test(arguments: [
        (#"{"id":"old","time":"old","detail":{}}"#, #"{"id":"new","time":"1970-01-01T00:00:00Z","detail":{}}"#),
        (
            #"{"detail":{"id":"own","time":"own"},"time":"old","a":[1],"i\u0064":"old","region":"x"}"#,
            #"{"detail":{"id":"own","time":"own"},"time":"1970-01-01T00:00:00Z","a":[1],"i\u0064":"new","region":"x"}"#
        ),
    ])
    func anArrivalInAnotherRegionHasItsOwnIdAndTime(text: String, expected: String) {
        let arrived = EnvelopeRewriting.arrival(Array(text.utf8), id: "new", time: .zero)
        #expect(String(decoding: arrived, as: UTF8.self) == expected)
    }

    /// `busbar explain` finds an event by the number of its id.
    @Test(arguments: [
        #"{"version":"0","id":"0b5c1d2e-3f40-4152-a364-758697a8b9ca","detail":{}}"#,
        #"{"id":"0b5c1d2e-3f40-4152-a364-758697a8b9ca","version":"0","detail":{"id":"own"}}"#,
        #"{"version":"0","id":"\u0030b5c1d2e-3f40-4152-a364-758697a8b9ca","detail":{}}"#,
    ])
    func theNumberOfAnIDDoesNotDependOnTheTextOfTheEvent(text: String) {
        let number = HistoryKey.fingerprint("0b5c1d2e-3f40-4152-a364-758697a8b9ca")
        #expect(HistoryKey.fingerprint(of: Array(text.utf8), from: 0) == number)
        #expect(HistoryKey.fingerprint(of: [1, 0, 0, 0] + Array(text.utf8), from: 4) == number)
    }

    @Test func anIDWithEscapesCanBeAsLongAsAnother() {
        let text = #"{"version":"0","id":"\u0030b5c1d2e-3f40-4152-a364-758697a","detail":{}}"#
        let number = HistoryKey.fingerprint("0b5c1d2e-3f40-4152-a364-758697a")
        #expect(HistoryKey.fingerprint(of: Array(text.utf8), from: 0) == number)
    }
}
