using System.Runtime.CompilerServices;
using Fabric.Cli;

namespace Fabric.TestSetup;

file static class CliFeatureSetup
{
    [ModuleInitializer]
    internal static void Install() => CliFeatures.Install();
}
