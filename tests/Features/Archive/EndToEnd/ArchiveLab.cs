using Fabric.EndToEnd.Incidents;
using Fabric.Lab;

namespace Fabric.EndToEnd;

/// <summary>The incidents' two nodes, with a history server on their underlay. One reaches it by IPv4, and the other by IPv6.</summary>
public sealed class ArchiveLab : IncidentLab
{
    private DirectoryInfo _folder = null!;
    private LabHistoryCertificates _certificates = null!;

    internal AgentProcess? History { get; private set; }

    internal void StartHistory() => History = AgentProcess.Start(Underlay.Namespace, Path.Combine(_folder.FullName, "log"),
        new Dictionary<string, string> { ["storage"] = Path.Combine(_folder.FullName, "storage"), ["tls-dir"] = _certificates.Server }, Shipped.HistoryServer);

    protected override void StartStore(LabUnderlay underlay)
    {
        base.StartStore(underlay);
        _folder = Directory.CreateTempSubdirectory("fab-t");
        _certificates = LabHistoryCertificates.Create(_folder.FullName);
        StartHistory();
    }

    protected override void Prepare(EndToEndNode node)
    {
        base.Prepare(node);
        node.Options["history-server"] = node.Lab.Index == 1 ? $"https://{ServiceLab.Outside}" : $"https://[{ServiceLab.OutsideV6}]";
        (node.Options["history-tls-dir"], node.Options["history-interval"]) = (_certificates.Agent, "2s");
    }

    protected override void StopStore()
    {
        History?.Dispose();
        _folder?.Delete(recursive: true);
        base.StopStore();
    }
}
