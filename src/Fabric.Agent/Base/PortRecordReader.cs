using System.Collections.Immutable;

namespace Fabric.Agent.Base;

/// <summary>Reads the attachments (JSON) stored in OVSDB for one kind of pod port. A lost journal is rebuilt from all registered readers.</summary>
public delegate Task<ImmutableArray<string>> PortRecordReader(CancellationToken cancellationToken);
