import Offsite
import Testing

struct MemoryBucketTests {
    @Test(arguments: MemoryBucket.Fault.allCases)
    func onlyALostResponseHasAnEffect(fault: MemoryBucket.Fault) throws {
        let bucket = MemoryBucket()
        bucket.setFaults { _ in fault }
        let failure = try #require(throws: BucketFailure.self) { try bucket.put("a", [1]) }
        #expect(failure.isTemporary == (fault != .denied))
        #expect(bucket.objects == (fault == .lostResponse ? ["a": [1]] : [:]))
        #expect(bucket.calls == [.put("a")])
    }

    @Test func notesANameWithTwoContents() throws {
        let bucket = MemoryBucket()
        for (name, byte) in [("a", 1), ("a", 1), ("b", 1), ("b", 2)] { try bucket.put(name, [UInt8(byte)]) }
        #expect(bucket.overwritten == ["b"])
    }
}
