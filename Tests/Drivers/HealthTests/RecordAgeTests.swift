import SansIO
import Testing

@testable import Health

@Suite struct RecordAgeTests {
    @Test func aTimeFarAheadCountsAsOldBecauseTheClockWasSetBack() {
        let now = Timestamp(milliseconds: 100_000)
        let isOld = [-20, -19, 19, 20].map { (now + .seconds($0)).isOlder(than: .seconds(20), at: now) }
        #expect(isOld == [true, false, false, true])
    }
}
