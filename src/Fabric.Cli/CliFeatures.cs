using Fabric.Archive;
using Fabric.Bgp;
using Fabric.Capture;
using Fabric.Cilium;
using Fabric.Compatibility;
using Fabric.Diagnosis;
using Fabric.DomainNames;
using Fabric.Egress;
using Fabric.Encryption;
using Fabric.FlowRecords;
using Fabric.IpPools;
using Fabric.Messages;
using Fabric.Policy;
using Fabric.Routing;
using Fabric.Services;
using Fabric.VirtualIps;
using Fabric.WhatIf;

namespace Fabric.Cli;

/// <summary>The features of the command line and the web UI.</summary>
public static class CliFeatures
{
    /// <summary>A feature is listed after its dependencies. Services come after virtual IPs, because traffic to a virtual IP goes on to a Service.</summary>
    public static void Install() => InstalledFeatures.Install(
    [
        PolicyFeature.ForCommandLine(),
        DomainNamesFeature.ForCommandLine(),
        VirtualIpsFeature.ForCommandLine(),
        ServicesFeature.ForCommandLine(),
        EgressFeature.ForCommandLine(),
        IpPoolsFeature.ForJournals(),
        RoutingFeature.ForCommandLine(),
        BgpFeature.ForCommandLine(),
        EncryptionFeature.ForCommandLine(),
        FlowRecordsFeature.ForCommandLine(),
        DiagnosisFeature.ForCommandLine(),
        CaptureFeature.ForCommandLine(),
        WhatIfFeature.ForCommandLine(),
        ArchiveFeature.ForCommandLine(),
        CompatibilityFeature.ForCommandLine(),
        CiliumFeature.ForCommandLine(),
    ]);
}
