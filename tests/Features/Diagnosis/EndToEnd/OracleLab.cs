using System.Collections.Concurrent;
using Fabric.Lab;

namespace Fabric.EndToEnd.Incidents;

/// <summary>The lab of the incidents, with agents that record only what they do by default.</summary>
public sealed class OracleLab : IncidentLab
{
    /// <summary>For each name, the function that answers a query at <see cref="DomainLab.Scripted"/>.</summary>
    internal ConcurrentDictionary<string, Func<byte[], byte[]>> Zone { get; } = [];

    protected override void Prepare(EndToEndNode node)
    {
        base.Prepare(node);
        node.Options.Remove("dns-records");
        // Dozens of workloads fail at once here, and their diagnoses would compete with those of the test.
        node.Options["connection-events"] = "off";
    }

    protected override Task PrepareAsync()
    {
        Script = query => Zone.TryGetValue(DnsWire.QuestionOf(query).Name, out var answer) ? answer(query) : DnsWire.Answer(query);
        return base.PrepareAsync();
    }
}
