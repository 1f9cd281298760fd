import NodeSettings
import Testing

struct BucketURLTests {
    @Test func readsBucketsAndDirectories() throws {
        #expect(try BucketURL("s3://backups") == .s3(bucket: "backups", prefix: ""))
        #expect(try BucketURL("s3://backups/") == .s3(bucket: "backups", prefix: ""))
        #expect(try BucketURL("s3://backups/a/hub/") == .s3(bucket: "backups", prefix: "a/hub"))
        #expect(try BucketURL("file:///mnt//my backups/").description == "file:///mnt/my backups")
    }

    @Test(arguments: [
        "", "/mnt/backups", "file://mnt/backups", "file:///", "file:///mnt/../etc", "s3://", "s3://ab", "s3:///hub",
        "s3://key:secret@backups/hub", "s3://backups/a//b", "s3://backups/../b", "s3://backups/a b", "s3://backups/é",
        "s3://backups/hub?secret", "https://key:secret@minio.example.com/backups",
    ])
    func refusesWithoutRepeatingTheURL(text: String) throws {
        let error = try #require(throws: BucketURL.Invalid.self) { try BucketURL(text) }
        #expect(!error.description.contains("secret"))
    }

    @Test func tellsURLsFromPaths() {
        #expect(["s3://a", "file:///a", "https://a"].allSatisfy(BucketURL.isURL))
        #expect(!["backup", "/var/s3://a", "./s3://a", "a:b"].contains(where: BucketURL.isURL))
    }
}
