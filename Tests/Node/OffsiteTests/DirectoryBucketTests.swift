import Foundation
import Offsite
import TestSupport
import Testing

struct DirectoryBucketTests {
    private let path: String
    private let bucket: DirectoryBucket
    private var files: [String] { (FileManager.default.subpaths(atPath: path) ?? []).sorted() }

    init() throws {
        path = try TemporaryFolders.make("busbar-directory").path
        bucket = DirectoryBucket(path: path)
    }

    private func touch(_ name: String) throws { try Data().write(to: URL(fileURLWithPath: "\(path)/\(name)")) }

    @Test(arguments: ["", "/missing"])
    func aMountPointWithoutItsFileSystemIsNoBucket(below: String) throws {
        let bucket = DirectoryBucket(path: path + below)
        let calls: [() throws -> Void] = [
            { try bucket.put("a/b", [1]) }, { _ = try bucket.get("a/b") }, { _ = try bucket.list(prefix: "") },
            { try bucket.delete("a/b") },
        ]
        for call in calls {
            let failure = try #require(throws: BucketFailure.self, performing: call)
            #expect(failure.description.contains("touch \(path)\(below)/.busbar-bucket"))
        }
        #expect(files.isEmpty)
    }

    @Test func leavesNoEmptyDirectoriesOrAbandonedUploads() throws {
        try touch(DirectoryBucket.marker)
        try bucket.put("a/b/c", [1])
        for name in [".uploads/abandoned", ".uploads/running", "not an object"] { try touch(name) }
        let longAgo: [FileAttributeKey: Any] = [.modificationDate: Date(timeIntervalSince1970: 1)]
        try FileManager.default.setAttributes(longAgo, ofItemAtPath: path + "/.uploads/abandoned")
        try bucket.put("a/d", [1])
        try bucket.delete("a/b/c")
        #expect(files == [".busbar-bucket", ".uploads", ".uploads/running", "a", "a/d", "not an object"])
        #expect(try bucket.list(prefix: "") == [BucketEntry(name: "a/d", size: 1)])
    }

    @Test func aFailedUploadLeavesNothing() throws {
        for name in [DirectoryBucket.marker, "a"] { try touch(name) }
        #expect(throws: BucketFailure("cannot write \(path)/a/b: Not a directory")) { try bucket.put("a/b", [1]) }
        #expect(files == [".busbar-bucket", ".uploads", "a"])
    }

    @Test func doesNotLoadAFileThatIsTooLargeForAnObject() throws {
        for name in [DirectoryBucket.marker, "a"] { try touch(name) }
        try #require(truncate(path + "/a", BucketLimits.maximumObjectBytes + 1) == 0)
        #expect(throws: BucketFailure("a has more than 64 MB")) { try bucket.get("a") }
    }
}
