objectives: { rto: 30min, rpo: 1h }
backups: { every: 20min }
server: { nodes: 1, raft: { performance-multiplier: 1 } }
