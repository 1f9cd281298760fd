import AWSWire

extension IgnoredField {
    static var metrics: [IgnoredField] {
        [
            IgnoredField("LabelOptions.Timezone", of: ["GetMetricData"], "labels are returned as given"),
            IgnoredField("MetricDataQueries.Period", of: ["GetMetricData"], "the Period of MetricStat applies"),
            IgnoredField("IncludeLinkedAccounts", of: ["ListMetrics"], "only the caller's metrics are listed"),
        ]
    }
}
