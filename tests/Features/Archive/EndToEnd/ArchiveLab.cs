using Fabric.EndToEnd.Incidents;
using Fabric.Lab;

namespace Fabric.EndToEnd;

/// <summary>The incidents' two nodes, with a history server on their underlay. One reaches it by IPv4, and the other by IPv6.</summary>
public class ArchiveLab : IncidentLab
{
    private DirectoryInfo _folder = null!;
    private LabHistoryCertificates _certificates = null!;

    internal AgentProcess? History { get; private set; }

    /// <summary>It has the server's storage, and the certificates.</summary>
    internal string HistoryFolder => _folder.FullName;

    internal string HistoryLog => Path.Combine(HistoryFolder, "log");

    protected Dictionary<string, string> ServerOptions { get; } = [];

    internal void StartHistory() => History = AgentProcess.Start(Underlay.Namespace, HistoryLog, ServerOptions, Shipped.HistoryServer);

    protected override void StartStore(LabUnderlay underlay)
    {
        base.StartStore(underlay);
        _folder = Directory.CreateTempSubdirectory("fab-t");
        _certificates = LabHistoryCertificates.Create(_folder.FullName);
        (ServerOptions["storage"], ServerOptions["tls-dir"]) = (Path.Combine(_folder.FullName, "storage"), _certificates.Server);
    }

    protected override async Task PrepareAsync()
    {
        await base.PrepareAsync();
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
