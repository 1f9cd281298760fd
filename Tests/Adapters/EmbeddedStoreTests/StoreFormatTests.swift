import SansIO
import StorePorts
import Testing

@testable import EmbeddedStore

/// When a store gets the newest format, which the last release refuses.
@Suite struct StoreFormatTests {
    private func row(_ value: [UInt8]?, needing format: UInt8) -> [ConfigurationChange] {
        var change = ConfigurationChange(key: "row", value: value)
        change.minimumFormat = format
        return [change]
    }

    private func format(of directory: TestDirectory) throws -> Int? { try StoreDescription(of: directory.path).format }

    @Test func onlyARowThatNeedsItRaisesTheFormat() throws {
        let test = try StoreUnderTest()
        try test.configure(row([1], needing: StoreMark.oldestMemberFormat))
        try test.configure(row(nil, needing: StoreMark.formatWithPulling))
        #expect(try format(of: test.directory) == 7)
        try test.configure(row([2], needing: StoreMark.formatWithPulling))
        try test.reopen()
        #expect(try format(of: test.directory) == 8)
    }

    @Test(arguments: 1...6) func anEarlierStoreGetsTheFormatOfTheLastRelease(number: Int) throws {
        let test = try StoreUnderTest()
        test.close()
        try TestFile.write(test.directory.path + "/format", Array("busbar embedded store, format \(number)\n".utf8))
        try test.reopen()
        #expect(try format(of: test.directory) == 7)
    }

    @Test func aCellRefusesSuchARowUntilAllMembersReadIt() throws {
        let log = RecordedLog()
        let test = try StoreUnderTest(changes: log.makeQueue())
        let standby = try StandbyUnderTest(log)
        log.mark(at: .at(1), format: StoreMark.oldestMemberFormat)
        let error = #expect(throws: StoreError.self) {
            try test.configure(row([1], needing: StoreMark.formatWithPulling))
        }
        #expect(error?.message == StoreError.upgradeRequired)
        #expect(try test.configuration("row").isEmpty)
        try standby.follow()
        #expect(try [test.directory, standby.directory].map(format) == [7, 7])

        log.mark(at: .at(2), format: StoreMark.formatWithPulling)
        try test.configure(row([1], needing: StoreMark.formatWithPulling))
        try standby.follow()
        #expect(try [test.directory, standby.directory].map(format) == [8, 8])
    }
}
