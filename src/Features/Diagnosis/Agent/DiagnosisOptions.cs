using Fabric.Agent.Options;

namespace Fabric.Diagnosis.Agent;

internal sealed record DiagnosisOptions(bool ReportsOutages)
{
    public static OptionSpec[] Specs =>
    [
        new("connection-events", "on|off", "Give a workload an Event when connections that used to work fail, and when they work again.", "on"),
    ];

    public static DiagnosisOptions Read(OptionValues values) => new(values.IsOn("connection-events"));
}
