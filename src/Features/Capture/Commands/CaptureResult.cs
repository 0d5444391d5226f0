using System.Collections.Immutable;
using System.Text.Json.Serialization;
using Fabric.CommandLine.Output;
using Fabric.Diagnosis;
using Fabric.Messages;

namespace Fabric.Capture;

/// <summary>The summary that <c>fabric capture</c> prints at its end.</summary>
/// <param name="File">Null if the packets went to standard output or to Wireshark.</param>
/// <param name="Dropped">The packets that the nodes' kernels dropped, because the capture did not keep up. The traffic itself lost none.</param>
/// <param name="Missing">The nodes whose packets are missing or incomplete.</param>
internal sealed record CaptureResult(string Id, string Subject, string? File, bool HasPayload, CaptureEndReason EndReason, double Seconds, long Packets,
    long Dropped, long Bytes, ImmutableArray<InterfaceResult> Interfaces, ImmutableArray<UnresponsiveNode> Missing, ImmutableArray<string> Warnings)
{
    public void Write(TextOutput output)
    {
        if (!Interfaces.IsEmpty)
        {
            var table = new Table("INTERFACE", "NODE", "PACKETS", "DROPPED");
            foreach (var known in Interfaces)
                table.Add(known.Name, known.Node.Value, $"{known.Packets}", $"{known.Dropped}");
            table.Write(output);
            output.WriteLine();
        }
        output.WriteLine($"{DiagnosisText.Count(Packets, "packet")} ({(HasPayload ? "with payloads" : "headers only")}) "
            + $"in {Humanize.Duration(TimeSpan.FromSeconds(Seconds))}, {Dropped} dropped{(File is null ? "" : $": {File} ({Humanize.Bytes(Bytes)})")}");
        foreach (var caveat in Caveats())
            output.WriteLine($"! {caveat}");
    }

    private IEnumerable<string> Caveats()
    {
        if (EndReason == CaptureEndReason.SizeLimit)
            yield return "The capture ended at its size limit. --max-size raises it.";
        if (Dropped > 0)
            yield return $"The capture did not keep up, but the traffic itself lost nothing. {(HasPayload ? "Leave out --payload" : "Select fewer packets")}.";
        foreach (var node in Missing)
            yield return $"The packets of {node.Node} are missing or incomplete: {node.Error}.";
        foreach (var warning in Warnings)
            yield return DiagnosisText.Sentence(warning);
        if (Interfaces.IsEmpty && Missing.IsEmpty && Warnings.IsEmpty)
            yield return $"No pod of {Subject} was running.";
    }
}

/// <param name="Name">As in the file.</param>
/// <param name="Pod">NAMESPACE/NAME; null for an interface of the node.</param>
internal sealed record InterfaceResult(string Name, NodeName Node, string? Pod, string Device, long Packets, long Dropped);

[JsonSourceGenerationOptions(PropertyNamingPolicy = JsonKnownNamingPolicy.CamelCase)]
[JsonSerializable(typeof(CaptureResult))]
internal sealed partial class CaptureResultJson : JsonSerializerContext;
