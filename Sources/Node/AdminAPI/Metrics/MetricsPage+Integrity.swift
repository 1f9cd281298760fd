import EmbeddedStore

extension MetricsPage {
    package mutating func add(_ status: StoreIntegrity.Status) {
        single("busbar_store_corrupt_files", status.findings.count)
        single("busbar_store_scrubbed_bytes_total", status.scrubbedBytes)
        single("busbar_store_scrubs_total", status.completedScrubs)
        single("busbar_store_scrub_failing", status.scrubError == nil ? 0 : 1)
    }
}
