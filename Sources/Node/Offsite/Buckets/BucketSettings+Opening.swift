import NodeSettings

extension BucketSettings {
    /// The bucket, without a request to it. A call is made up to `attempts` times; the default waits about 20 s in all.
    package func open(attempts: Int = 10) throws(BucketFailure) -> any Bucket {
        guard !Isolation.isOn else { throw BucketFailure("the node of a rehearsal opens no bucket") }
        return switch url {
        case .directory(let path): RetryingBucket(DirectoryBucket(path: path), attempts: attempts)
        case .s3(let bucket, let prefix):
            RetryingBucket(try S3Bucket(bucket: bucket, prefix: prefix, settings: self), attempts: attempts)
        }
    }
}
