import Offsite
import RetryControl
import Testing

struct RetryingBucketTests {
    private let memory = MemoryBucket(pageSize: 2)
    private let short = RetryBackoff(base: .milliseconds(1), cap: .milliseconds(1))

    @Test(arguments: [(MemoryBucket.Fault.unavailable, 3), (.lostResponse, 3), (.denied, 1)])
    func repeatsOnlyWhatMayPass(fault: MemoryBucket.Fault, calls: Int) {
        memory.setFaults { _ in fault }
        #expect(throws: BucketFailure.self) { try RetryingBucket(memory, attempts: 3, backoff: short).put("a", [1]) }
        #expect(memory.calls.count == calls)
    }

    @Test func aListingGoesOnAtThePageThatFailed() throws {
        let names = ["a", "b", "c", "d", "e"]
        for name in names { memory.objects[name] = [] }
        memory.setFaults { [memory] _ in memory.calls.count.isMultiple(of: 2) ? nil : .unavailable }
        #expect(try RetryingBucket(memory, attempts: 2, backoff: short).list(prefix: "").map(\.name) == names)
        #expect(memory.calls.count == 6)
    }

    @Test func closingEndsTheRetries() {
        let bucket = RetryingBucket(
            memory,
            attempts: 5,
            backoff: RetryBackoff(base: .seconds(3_600), cap: .seconds(3_600))
        )
        memory.setFaults { _ in
            bucket.close()
            return .unavailable
        }
        #expect(throws: BucketFailure.self) { try bucket.get("a") }
        #expect(memory.calls.count == 1)
    }

    @Test func aListingThatGoesInCirclesFails() {
        struct Circling: Bucket {
            func put(_: String, _: [UInt8]) {}
            func get(_: String) -> [UInt8]? { nil }
            func delete(_: String) {}
            func page(prefix _: String, after _: String?, continuation _: String?) -> BucketPage {
                BucketPage(entries: [], continuation: "again")
            }
        }
        #expect(throws: BucketFailure("the listing of 'a' repeats a page")) { try Circling().list(prefix: "a") }
    }
}
