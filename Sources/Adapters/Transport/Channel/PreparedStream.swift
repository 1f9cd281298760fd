/// A stream whose messages an I/O loop has prepared.
protocol PreparedStream: AnyObject {
    /// Runs `handOver` with the preparation of the next message in the present part.
    func withNextPreparation(_ handOver: () -> Void)
}
